package codec

// Parts returns the fields of a struct's Schema in order, or nil for other types.
func (s Schema) Parts() []Part {
	if s.root == nil || s.root.kind != kindStruct {
		return nil
	}
	parts := make([]Part, len(s.root.fields))
	for i, f := range s.root.fields {
		parts[i] = Part{f.name, Schema{root: f.shape}}
	}
	return parts
}
