package command

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestIdentity(t *testing.T) {
	type first struct{ Tenant string }
	type second struct {
		Limit  int `default:"5"`
		Tenant string
	}
	of := func(name string, params any) operator.Job {
		return (&invocation{settings: settings{Job: name}, params: params}).identity()
	}
	for name, c := range map[string]struct {
		a, b   operator.Job
		isSame bool
	}{
		"other value":     {of("", &first{"a"}), of("", &first{"b"}), false},
		"added parameter": {of("", &first{"a"}), of("", &second{5, "a"}), true},
		"same name":       {of("x", &first{"a"}), of("x", &first{"b"}), true},
		"other name":      {of("x", &first{"a"}), of("y", &first{"a"}), false},
		"moved script":    {of("", scriptOf("1/a.sql", "A")), of("", scriptOf("2/a.sql", "A")), true},
		"other script":    {of("", scriptOf("a.sql", "A")), of("", scriptOf("a.sql", "B")), false},
	} {
		if (c.a == c.b) != c.isSame {
			t.Errorf("%s: got %v and %v", name, c.a, c.b)
		}
	}
}

func scriptOf(file, text string) *scriptParams { return &scriptParams{File: file, Text: text} }
