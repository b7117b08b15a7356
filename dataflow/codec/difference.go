package codec

import (
	"cmp"
	"fmt"
)

// Difference describes the first difference between the stored layout s and the current layout now,
// such as ".City was int32 and is string". It returns an empty string if there is none. Names of
// struct types, and packages of types that encode themselves, are ignored, because they do not
// affect the bytes.
func (s Schema) Difference(now Schema) string {
	if s.root == nil || now.root == nil {
		if s.root == now.root {
			return ""
		}
		return fmt.Sprintf("it was %q and is %q", s, now)
	}
	d := differ{seen: map[[2]*shape]bool{}}
	return d.shapes(s.root, now.root, "")
}

// differ compares two graphs of shapes.
type differ struct{ seen map[[2]*shape]bool }

func (d *differ) shapes(was, now *shape, path string) string {
	if pair := [2]*shape{was, now}; d.seen[pair] {
		return ""
	} else {
		d.seen[pair] = true
	}

	same := was.kind == now.kind && was.length == now.length && len(was.fields) == len(now.fields)
	if was.kind == kindBinary {
		same = same && baseName(was.name) == baseName(now.name)
	}
	for i := 0; same && i < len(was.fields); i++ {
		same = was.fields[i].name == now.fields[i].name || was.fields[i].name == tagSecret && now.fields[i].isBare
	}
	if !same {
		return fmt.Sprintf("%s was %s and is %s", cmp.Or(path, "it"), shapeText(was), shapeText(now))
	}

	for i, f := range was.fields {
		if diff := d.shapes(f.shape, now.fields[i].shape, path+"."+f.name); diff != "" {
			return diff
		}
	}
	if was.key != nil {
		if diff := d.shapes(was.key, now.key, path+"[key]"); diff != "" {
			return diff
		}
	}
	if was.elem != nil {
		return d.shapes(was.elem, now.elem, path+"[]")
	}
	return ""
}
