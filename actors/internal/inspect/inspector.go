// Package inspect shows the records, the keyed state and the served tables of a running job, and the keyed state of a
// checkpoint. It asks the hosts of the job, which answer with package probe.
package inspect

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/internal/probe"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// Job is what an [Inspector] needs of a job.
type Job struct {
	Graph *plan.Graph
	Host  *host.Host // of this process
	// Ended returns nil until the run has ended, and then an error that says so.
	Ended func() error
	// TakesNoCheckpoints says that the job has no periodic ones.
	TakesNoCheckpoints bool
}

// An Inspector shows the records and the keyed state of a job, on all its hosts. It changes nothing that the job
// computes. Any goroutine may call its methods. Besides [ErrBadKey], [ErrNoTable], [ErrNoAnswer] and that of
// [Job.Ended], their errors may be those below.
type Inspector struct{ job Job }

// Errors of an [Inspector].
var (
	// ErrNoStep says that the flow has no step of a name.
	ErrNoStep = errors.New("no step")
	// ErrNoKeys says that a step has no keyed state, or that its records have no keys.
	ErrNoKeys = errors.New("no keys")
	// ErrBadCursor says that a cursor does not come from an earlier answer.
	ErrBadCursor = errors.New("bad cursor")
)

// New returns the inspector of a job.
func New(j Job) Inspector { return Inspector{j} }

// Steps describes what can be shown of each step.
func (x Inspector) Steps() []*peek.Step { return x.job.Host.Steps() }

// findStep returns the step with a name.
func findStep(steps []*peek.Step, name string) (*peek.Step, error) {
	if i := slices.IndexFunc(steps, func(s *peek.Step) bool { return s.Name == name }); i >= 0 {
		return steps[i], nil
	}
	all := namesOf(steps, func(*peek.Step) bool { return true })
	return nil, fmt.Errorf("%w %.100q; the flow has %s", ErrNoStep, name, all)
}

// namesOf lists the steps that a function accepts.
func namesOf(steps []*peek.Step, accepts func(*peek.Step) bool) string {
	var names []string
	for _, s := range steps {
		if accepts(s) {
			names = append(names, s.Name)
		}
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}

// A Sample has what a tap has collected on all hosts since it was last read.
type Sample struct {
	Records []message.Tapped // the oldest first
	// Of the records that have passed, some are selected by their key, and some of these are examined for the text.
	Passed, Selected, Examined uint64
	Cursor                     string   // for the next read
	HasRestarted               bool     // since the last read
	Notes                      []string // why records may be missing
}

// Tap reads a tap and renews its lease. It ignores q.ID. The cursor is that of the last sample, or "" to open the tap.
func (x Inspector) Tap(ctx context.Context, q message.Tap, cursor string) (s Sample, err error) {
	if err := x.checkTap(q); err != nil {
		return s, err
	}
	generation, hosts := x.job.Host.Attempt()
	if hosts == nil {
		hosts = []string{x.job.Host.Name}
	}
	id, before, _ := strings.Cut(cmp.Or(cursor, rand.Text()+".0"), ".")
	seen, err := strconv.ParseUint(before, 10, 64)
	if err != nil || len(id) > 64 {
		return s, fmt.Errorf("%w %.100q; pass that of the previous answer, or none", ErrBadCursor, cursor)
	}
	q.ID, s.Cursor = id, fmt.Sprint(id, ".", uint64(generation))
	s.HasRestarted = seen != 0 && seen != uint64(generation)

	var samples []message.TapSample
	samples, s.Notes = askAll[message.TapSample](ctx, x.job.Host, hosts, message.ReadTap{Tap: q, Hosts: len(hosts)})
	for _, a := range samples {
		s.Records = append(s.Records, a.Records...)
		s.Passed, s.Selected, s.Examined = s.Passed+a.Passed, s.Selected+a.Selected, s.Examined+a.Examined
	}
	if cursor != "" && slices.ContainsFunc(samples, func(a message.TapSample) bool { return !a.WasOpen }) {
		s.Notes = append(s.Notes, fmt.Sprintf("the tap has missed records: it was not read for %v, other taps have "+
			"displaced it, or a node is new to the job", probe.Lease))
	}
	slices.SortStableFunc(s.Records, func(a, b message.Tapped) int { return cmp.Compare(a.Time, b.Time) })
	return s, nil
}

func (x Inspector) checkTap(q message.Tap) error {
	step, err := findStep(x.Steps(), q.Step)
	if err = cmp.Or(err, x.job.Ended()); err != nil || !q.HasKey {
		return err
	}
	if step.Stream.Keys == nil {
		return fmt.Errorf("the records of step %q have %w; search them for a text, or tap a step with keys: %s", q.Step,
			ErrNoKeys, namesOf(x.Steps(), func(s *peek.Step) bool { return s.Stream.Keys != nil }))
	}
	if _, err := step.Stream.Keys.Parse(q.Key); err != nil {
		return fmt.Errorf("step %q: %w: %w", q.Step, ErrBadKey, err)
	}
	return nil
}

// Dropped returns the latest late, unreadable and refused records of a step, or of all steps for "", the latest first.
// Notes say why some may be missing.
func (x Inspector) Dropped(ctx context.Context, step string) (records []message.Dropped, notes []string, err error) {
	if _, err := findStep(x.Steps(), step); err != nil && step != "" {
		return nil, nil, err
	}
	_, hosts := x.job.Host.Attempt()
	lists, notes := askAll[message.DroppedList](ctx, x.job.Host, hosts, message.ListDropped{Step: step})
	for _, l := range lists {
		records = append(records, l.Records...)
	}
	slices.Reverse(records)
	slices.SortStableFunc(records, func(a, b message.Dropped) int { return cmp.Compare(b.Time, a.Time) })

	type bin struct {
		step string
		kind message.DropKind
	}
	counts := map[bin]int{}
	return slices.DeleteFunc(records, func(r message.Dropped) bool {
		counts[bin{r.Step, r.Kind}]++
		return counts[bin{r.Step, r.Kind}] > probe.KeptDrops
	}), notes, nil
}

// hostPatience is how long askAll waits for a host.
const hostPatience = 2 * time.Second

// askAll returns the answers of some hosts, and a note for each that has not answered.
func askAll[A any](ctx context.Context, own *host.Host, hosts []string, request any) (answers []A, notes []string) {
	ctx, cancel := context.WithTimeout(ctx, hostPatience)
	defer cancel()
	all, errs := make([]A, len(hosts)), make([]error, len(hosts))
	env.ForEach(hosts, func(i int, name string) { all[i], errs[i] = host.As[A](own.Ask(ctx, name, request)) })

	for i, err := range errs {
		if err != nil {
			notes = append(notes, fmt.Sprintf("the records of node %s are missing: %v", hosts[i], err))
		} else {
			answers = append(answers, all[i])
		}
	}
	return answers, notes
}
