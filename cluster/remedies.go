package cluster

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/cluster/command"
	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// flagName matches a flag and the character before it.
var flagName = regexp.MustCompile(`(?:^|[\s(])-([a-z]+(?:-[a-z]+)*)\b`)

// fieldNotes says whether a service can leave a field in its code.
var fieldNotes = map[string]string{
	"DropState":       " (it acts at each start, while dataflow.Removed and dataflow.Reset act once)",
	"Reread":          " (it acts at each start, while postgres.Reread acts once)",
	"From":            " (with a new FromLabel it acts once)",
	"LowerWatermarks": " (a fixed time acts once)",
}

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
		note := "-" + m[1] + " is Config." + f.Name + fieldNotes[f.Name]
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
	remedy = withFields(remedy)
	if refused, ok := errors.AsType[*restore.Error](err); ok {
		remedy += discardRemedy(e.Run.Plan.Graph, refused.Refusals)
	}
	return explained(err, cause+remedy)
}

// discardRemedy returns a sentence with the code that accepts the losses of a start, or "" if there is none.
func discardRemedy(g *plan.Graph, refusals []restore.Refusal) string {
	var edits []string
	for _, r := range refusals {
		name, _, _ := strings.Cut(r.Step, "/") // the rest names a part of a verb
		edit := fmt.Sprintf("add dataflow.Removed(g, %q)", name)
		switch verb, part := g.Step(name), g.Step(r.Step); {
		case r.IsFinal:
			return ""
		case verb == nil:
		case verb.Source != nil || part != nil && part.Reloads: // they take no dataflow.Option
			edit = fmt.Sprintf("rename step %q and %s", name, edit)
		default:
			edit = fmt.Sprintf("give step %q dataflow.Reset with a higher version than it has had", name)
		}
		if !slices.Contains(edits, edit) {
			edits = append(edits, edit)
		}
	}
	return " To discard only what is listed: " + strings.Join(edits, "; ") + "."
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

// HasRemedy implements [command.Explained].
func (e *explainedError) HasRemedy() {}
