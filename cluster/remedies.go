package cluster

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
)

// flagName matches a flag and the character before it.
var flagName = regexp.MustCompile(`(?:^|[\s(])-([a-z]+(?:-[a-z]+)*)\b`)

// withFields appends a note to a remedy that names the field of Config for each of its flags.
//
// The argument must be a remedy alone. A whole error or a line of the log may quote the user's data, in which a word
// with a dash is no flag.
func withFields(remedy string) string {
	var notes []string
	for _, m := range flagName.FindAllStringSubmatch(remedy, -1) {
		f, ok := reflect.TypeFor[Config]().FieldByNameFunc(func(field string) bool {
			return strings.EqualFold(field, strings.ReplaceAll(m[1], "-", ""))
		})
		note := "-" + m[1] + " is Config." + f.Name
		if ok && f.Tag.Get("flag") != "-" && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	switch {
	case len(notes) == 0:
		return remedy
	case strings.HasSuffix(remedy, "."):
		return remedy + " For cluster.Start, " + strings.Join(notes, ", ") + "."
	}
	return remedy + " (for cluster.Start, " + strings.Join(notes, ", ") + ")"
}

// withRemedy returns an error of a run together with its remedy.
func withRemedy(e command.Embedded, err error) error {
	cause, remedy := e.Describe(err)
	return explained(err, cause+withFields(remedy))
}

// An explainedError is an error with a text for a service.
type explainedError struct {
	text string
	err  error
}

// explained returns an error that wraps err, and has a text without passwords.
func explained(err error, text string) error {
	return &explainedError{redact.Text(text), err}
}

func (e *explainedError) Error() string { return e.text }

func (e *explainedError) Unwrap() error { return e.err }
