package script

import (
	"fmt"
	"strings"
)

// A Query is a SELECT statement with a name.
type Query struct {
	Name, Text string
	Notes      []string // the words after the name
}

// Queries are the queries of a measurement.
type Queries []Query

// Parse returns the queries of a text that has a paragraph for each. Its first line is a comment that begins with the
// name.
func Parse(text string) (all Queries) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		head, text, _ := strings.Cut(paragraph, "\n")
		words := strings.Fields(head)
		all = append(all, Query{words[1], text, words[2:]})
	}
	return all
}

// Find returns the query with a name.
func (all Queries) Find(name string) (Query, error) {
	for _, q := range all {
		if q.Name == name {
			return q, nil
		}
	}
	return Query{}, fmt.Errorf("there is no query %q", name)
}

// Into returns the statement that writes the query's rows to a sink, such as [Discard].
func (q Query) Into(sink string) string {
	return fmt.Sprintf("CREATE TABLE %s WITH (connector = %s) AS\n%s;\n", q.Name, sink, q.Text)
}

// Discard is the sink that drops all rows.
const Discard = "'discard'"

// File returns the sink that writes a file for [ReadRows]. The path must end with .jsonl.
func File(path string) string { return "'file', changes = 'weights', path = " + Quote(path) }
