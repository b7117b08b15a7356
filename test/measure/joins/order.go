package main

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

var (
	fromClause = regexp.MustCompile(`(?s)\nFROM (.*?)\n(?:WHERE|GROUP BY) `)
	separator  = regexp.MustCompile(`, |\s+(LEFT )?JOIN `)
)

// drawOrder returns a query of views.sql with its FROM clause in another order, which has the same rows.
func drawOrder(r *rand.Rand, query string) string {
	from := fromClause.FindStringSubmatch(query)[1]
	var inputs, conditions []string
	for _, item := range separator.Split(from, -1) {
		input, condition, ok := strings.Cut(item, " ON ")
		inputs = append(inputs, input)
		if ok {
			conditions = append(conditions, condition)
		}
	}
	if strings.Contains(from, "LEFT JOIN") {
		drawn := nest(r, inputs, conditions)
		return strings.Replace(query, from, drawn[1:len(drawn)-1], 1)
	}
	r.Shuffle(len(inputs), func(i, j int) { inputs[i], inputs[j] = inputs[j], inputs[i] })
	if conditions == nil {
		return strings.Replace(query, from, strings.Join(inputs, ", "), 1)
	}
	return strings.Replace(query, from, join(inputs, conditions), 1)
}

// nest draws the parentheses and the directions for a chain of left joins, in which each condition compares an input
// with the next.
func nest(r *rand.Rand, inputs, conditions []string) string {
	if len(inputs) == 1 {
		return inputs[0]
	}
	i := r.IntN(len(conditions))
	kept, optional := nest(r, inputs[:i+1], conditions[:i]), nest(r, inputs[i+1:], conditions[i+1:])
	if r.IntN(2) == 0 {
		return "(" + optional + " RIGHT JOIN " + kept + " ON " + conditions[i] + ")"
	}
	return "(" + kept + " LEFT JOIN " + optional + " ON " + conditions[i] + ")"
}

// join joins inputs in their order, and puts each condition at the first join that has both its columns. A column
// begins with the first letter of its table.
func join(inputs, conditions []string) string {
	place := func(column string) int {
		return slices.IndexFunc(inputs, func(input string) bool { return input[0] == column[0] })
	}
	on := make([][]string, len(inputs))
	for _, condition := range conditions {
		a, b, _ := strings.Cut(condition, " = ")
		i := max(place(a), place(b))
		on[i] = append(on[i], condition)
	}
	from := inputs[0]
	for i := 1; i < len(inputs); i++ {
		if on[i] == nil {
			from += " CROSS JOIN " + inputs[i]
		} else {
			from += " JOIN " + inputs[i] + " ON " + strings.Join(on[i], " AND ")
		}
	}
	return from
}
