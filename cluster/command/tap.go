package command

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"connectrpc.com/connect"
	"github.com/urfave/cli/v3"
	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

type tapFlags struct {
	Text    string        `help:"show only records that contain this text, in any case; a sample is searched"`
	N       int           `want:"0 or more" help:"end after this number of records; 0 = never"`
	For     time.Duration `help:"end after this time; 0 = never"`
	Dropped bool          `help:"show the latest late, unreadable and refused records instead"`
}

// tapCommand returns the command that shows the records of a step.
func (a *app) tapCommand() *cli.Command {
	f := &tapFlags{}
	c := withFlags(a.askCommand("tap "+subjectArguments, "show records that pass a step of a job, or of the program "+
		"at -http", nil, "http"), f)
	c.Category, c.Description = "", "With -http, leave out JOB. Without STEP, the command lists the steps."
	c.Action = func(ctx context.Context, cmd *cli.Command) error {
		return a.withCall(a.tap(ctx, cmd.Args().Slice(), f))
	}
	return c
}

func (a *app) tap(ctx context.Context, args []string, f *tapFlags) error {
	s, err := a.parseSubject(args, a.settings.HTTP != "")
	if err != nil {
		return err
	}
	c, err := a.connectionTo(s.job)
	switch {
	case err != nil:
		return err
	case f.Dropped:
		return a.printDropped(ctx, c, s, f)
	case s.step == "":
		return a.listSteps(ctx, c, s.job)
	}

	ctx, done := a.interruptible(ctx)
	defer done()
	if f.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, f.For)
		defer cancel()
	}
	t := tapping{app: a, most: f.N, request: &nodev1.TapRequest{Name: s.job, Step: s.step, Key: s.key, Text: f.Text}}
	err = t.follow(ctx, c)
	if t.request.Cursor != "" {
		a.printf("%s", t.summary())
	}
	return err
}

// tapPeriod is the time between two reads of a tap.
const tapPeriod = 250 * time.Millisecond

// A tapping is an execution of the command tap.
type tapping struct {
	app         *app
	request     *nodev1.TapRequest
	most, shown int // most is 0 for no limit

	passed, selected, examined uint64
	notes                      []string // of the previous read, which are not repeated
}

// follow prints records until there are enough, ctx ends, or the job does. Once the tap is open, it waits for a job
// that does not answer.
func (t *tapping) follow(ctx context.Context, c *connection) error {
	for ; ctx.Err() == nil; env.Wait(ctx, tapPeriod) {
		r, err := ask(ctx, c, api.Tap, t.request)
		switch {
		case err == nil:
		case t.request.Cursor == "":
			return err
		case ctx.Err() != nil:
			return nil
		case isRefusal(err) || connect.CodeOf(err) == connect.CodeFailedPrecondition:
			return err
		default:
			if !slices.Equal(t.notes, []string{""}) {
				t.app.warn("no answer; waiting for one: " + err.Error())
			}
			t.notes = []string{""}
			continue
		}

		if err := t.print(r); err != nil || t.most > 0 && t.shown == t.most {
			return err
		}
	}
	return nil
}

func (t *tapping) print(r *nodev1.TapResponse) error {
	t.request.Cursor = r.Cursor
	t.passed, t.selected, t.examined = t.passed+r.Passed, t.selected+r.Selected, t.examined+r.Examined
	if r.Restarted {
		t.app.warn("the job has restarted, so records may repeat")
	}
	for _, note := range r.Notes {
		if !slices.Contains(t.notes, note) {
			t.app.warn(note)
		}
	}
	t.notes = r.Notes

	for _, record := range r.Records {
		if t.most > 0 && t.shown == t.most {
			break
		}
		t.shown++
		var columns []string
		if record.EventTime != nil {
			columns = append(columns, instant(record.EventTime))
		}
		if record.Key != nil {
			columns = append(columns, printable(*record.Key))
		}
		if err := t.app.printRecord(record, strings.Join(append(columns, record.Json), "  ")); err != nil {
			return err
		}
	}
	return nil
}

// summary says which part of the records was shown.
func (t *tapping) summary() string {
	text := fmt.Sprintf("showed %d of %s", t.shown, report.Count(int64(t.passed), "record"))
	if t.request.Key != nil {
		text += fmt.Sprintf("; %s had the key", report.Number(int64(t.selected)))
	}
	if t.request.Text != "" {
		text += fmt.Sprintf("; %s were searched for the text", report.Number(int64(t.examined)))
	}
	return text
}

// printRecord prints a record as a line of JSON, or its text.
func (a *app) printRecord(record proto.Message, text string) error {
	if a.cluster.Output != "json" {
		_, err := fmt.Fprintln(a.Stdout, text)
		return err
	}
	e := json.NewEncoder(a.Stdout)
	e.SetEscapeHTML(false)
	return e.Encode(embedJSON(fieldsIn(record), "record"))
}

// printDropped prints the latest dropped records, the oldest first.
func (a *app) printDropped(ctx context.Context, c *connection, s subject, f *tapFlags) error {
	if s.key != nil || f.Text != "" || f.For != 0 {
		return usagef("-dropped shows the few records that are kept, and ends; leave out KEY, -text and -for")
	}
	r, err := ask(ctx, c, api.ListDropped, &nodev1.ListDroppedRequest{Name: s.job, Step: s.step})
	if err != nil {
		return err
	}
	a.warn(r.Notes...)
	if len(r.Records) == 0 && s.step != "" {
		a.printf("step %q has dropped no record since the job last started", s.step)
	} else if len(r.Records) == 0 {
		a.printf("no record was dropped since the job last started")
	}
	if f.N > 0 {
		r.Records = r.Records[:min(f.N, len(r.Records))]
	}
	for _, d := range slices.Backward(r.Records) {
		if err := a.printRecord(d, describeDropped(d)); err != nil {
			return err
		}
	}
	return nil
}

func describeDropped(d *nodev1.DroppedRecord) string {
	kind := strings.ToLower(strings.TrimPrefix(d.Kind.String(), "DROP_KIND_"))
	if d.Origin != "" {
		kind += " at " + printable(d.Origin)
	}
	if d.Diverted {
		kind += ", and passed to another step"
	}
	record := d.Json
	if d.Key != nil {
		record = printable(*d.Key) + "  " + record
	}
	return fmt.Sprintf("%s  %s: %s: %s\n  %s", d.Time.AsTime().Local().Format(time.DateTime), d.Step, kind,
		printable(d.Reason), record)
}
