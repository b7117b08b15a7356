package plan

// ServedTables returns the names of the steps whose rows can be read from outside the flow.
func (g *Graph) ServedTables() (names []string) {
	for _, s := range g.Steps {
		if s.Served != nil {
			names = append(names, s.Name)
		}
	}
	return names
}
