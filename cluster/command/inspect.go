package command

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"google.golang.org/protobuf/types/known/timestamppb"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// subjectArguments are the arguments of the commands tap and state.
const subjectArguments = "[JOB] [STEP] [KEY]"

// A subject is what the commands tap and state look at.
type subject struct {
	job, step string // job is "" for a program that runs alone and for a state directory
	key       *string
}

// parseSubject reads the arguments. They begin with the job unless a flag names a program or a directory.
func (a *app) parseSubject(args []string, isLocal bool) (s subject, err error) {
	if !isLocal || selectParams(a.clusterFlags, "to")[0].set {
		if len(args) == 0 {
			return s, usagef("name a job of a cluster, or give the address of a program that runs alone, such as " +
				"-http localhost:8080")
		}
		s.job, args = args[0], args[1:]
	}
	if len(args) > 2 {
		return s, usagef("unexpected argument %q; with -http or -state, want STEP and KEY without a job", args[2])
	}
	if len(args) > 0 {
		s.step = args[0]
	}
	if len(args) > 1 {
		s.key = &args[1]
	}
	return s, nil
}

// listSteps prints the steps of a job, and what can be shown of them.
func (a *app) listSteps(ctx context.Context, c *connection, job string) error {
	r, err := ask(ctx, c, api.ListInspectable, &nodev1.ListInspectableRequest{Name: job})
	if err != nil {
		return err
	}
	return a.printSteps(r)
}

func (a *app) printSteps(r *nodev1.ListInspectableResponse) error {
	if a.cluster.Output == "json" {
		return a.encode(fieldsIn(r))
	}
	w := newTable(a.Stdout)
	fmt.Fprintln(w, "STEP\tRECORDS\tKEYS\tSTATE")
	for _, s := range r.Steps {
		keys, state := cmp.Or(s.KeyType, "-"), "-"
		if strings.ContainsAny(s.KeyExample, "{[") {
			keys += ", such as " + s.KeyExample
		}
		if s.HasState {
			state = "yes"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", s.Name, s.RecordType, keys, state)
	}
	return w.Flush()
}

func newTable(w io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(w, 0, 0, 2, ' ', 0) }

// printable returns a user's text as one line that does nothing to a terminal.
func printable(text string) string {
	if text == "" || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

// instant returns a time in UTC, as event times are everywhere.
func instant(t *timestamppb.Timestamp) string { return t.AsTime().Format(time.RFC3339Nano) }

// embedJSON replaces the JSON texts in the result of [fieldsIn] by their values, so that scripts need not parse them
// again. The field json gets another name.
func embedJSON(v any, name string) any {
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			embedJSON(element, name)
		}
	case map[string]any:
		for _, field := range v {
			embedJSON(field, name)
		}
		if text, ok := v["label"].(string); ok {
			v["label"] = json.RawMessage(text)
		}
		if text, ok := v["json"].(string); ok {
			v[name] = json.RawMessage(text)
			delete(v, "json")
		}
	}
	return v
}
