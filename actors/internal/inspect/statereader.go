package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/dataflow/peek"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A StateReader reads keyed state: that of a running job, or that of a checkpoint.
type StateReader struct {
	steps  []*peek.Step
	groups int
	// read gets a valid request, and returns an answer or an error.
	read func(context.Context, message.ReadState) (message.KeyState, error)
}

// KeyState is the state of a key.
type KeyState struct {
	message.KeyState
	Key   string // in its usual form
	Group int
}

// Limits of the entries of a page, and of the keys of a listing.
const defaultPage, maxPage = 50, 500

// State returns a reader of the job's present state. While the job starts, restarts or moves a key, a read waits until
// its context or the run ends.
func (x Inspector) State() StateReader {
	return StateReader{x.Steps(), x.job.Graph.Groups, x.readState}
}

func (x Inspector) readState(ctx context.Context, q message.ReadState) (a message.KeyState, err error) {
	var failure error
	err = x.await(ctx, func() (isAnswered bool, obstacle string) {
		a, failure = x.job.Host.FindState(ctx, q)
		if errors.Is(failure, message.ErrAbsent) || failure != nil && ctx.Err() != nil {
			a, failure = message.KeyState{}, nil // the attempt will end, or the request has
		}
		return a.IsAnswered || failure != nil, a.Busy
	})
	return a, cmp.Or(err, failure)
}

// StoredState returns a reader of the state that a checkpoint has of a flow. A read loads one key group.
func StoredState(g *plan.Graph, from *restore.Restored) StateReader {
	g = restore.AsStored(g, from.Manifest)
	r := StateReader{steps: peek.Steps(g), groups: from.Manifest.KeyGroups}
	r.read = func(_ context.Context, q message.ReadState) (a message.KeyState, err error) {
		group := []int{state.GroupOf(q.Hash, uint64(r.groups))}
		b := state.NewBackend(state.Config{
			Step: q.Step, Groups: r.groups, Owned: group, Restore: from.Step(q.Step, group),
		})
		if err := restore.OpenStates(g.Step(q.Step), b); err != nil {
			return a, fmt.Errorf("%w; build the flow as the run did, or use \"checkpoints dump\"", err)
		}
		if !slices.ContainsFunc(b.Schemas(), func(s state.Schema) bool {
			_, isStored := from.Step(q.Step, group).Schema(s.State)
			return isStored
		}) {
			return a, fmt.Errorf("checkpoint %d has none of its tables; the flow has changed since", from.ID())
		}
		step, _ := findStep(r.steps, q.Step)
		a.Watermark, _ = from.GroupWatermarks(q.Step, group)
		err = q.Read(b, step.Keys, &a)
		return a, err
	}
	return r
}

// Steps describes what can be shown of each step.
func (r StateReader) Steps() []*peek.Step { return r.steps }

// keysOf returns the keys of the state of a step.
func (r StateReader) keysOf(name string) (*peek.Keys, error) {
	step, err := findStep(r.steps, name)
	if err != nil {
		return nil, err
	}
	if step.Keys == nil {
		return nil, fmt.Errorf("step %q has state for %w; steps with state: %s", name, ErrNoKeys,
			namesOf(r.steps, func(s *peek.Step) bool { return s.Keys != nil }))
	}
	return step.Keys, nil
}

// Get returns a page of the state that a step has for a key. A limit of 0 is the default.
func (r StateReader) Get(ctx context.Context, step, key string, page peek.Page) (KeyState, error) {
	keys, err := r.keysOf(step)
	if err != nil {
		return KeyState{}, err
	}
	parsed, err := keys.Parse(key)
	if err != nil {
		return KeyState{}, fmt.Errorf("step %q: %w: %w", step, ErrBadKey, err)
	}

	page.Limit = min(cmp.Or(page.Limit, defaultPage), maxPage)
	a, err := r.read(ctx, message.ReadState{Step: step, Hash: parsed.Hash, Key: key, Page: page})
	if err == nil && page.Table != "" && len(a.Tables) == 0 {
		err = fmt.Errorf("%w %.100q; ask for all tables to see their names", ErrNoTable, page.Table)
	}
	if err != nil {
		return KeyState{}, fmt.Errorf("read state of step %q: %w", step, err)
	}
	return KeyState{a, parsed.String(), state.GroupOf(parsed.Hash, uint64(r.groups))}, nil
}

// listTime is the time after which List returns the keys that it has, and maxListReads the number of reads.
const listTime, maxListReads = time.Second, 256

// List returns at most limit keys that have state in a step; 0 is the default. The cursor is "" or the result next of
// the previous call, which is "" at the end. A listing has each key once that has had state all the time.
func (r StateReader) List(ctx context.Context, step, cursor string, limit int) (keys []string, next string, err error) {
	if _, err := r.keysOf(step); err != nil {
		return nil, "", err
	}
	from, err := strconv.ParseUint(cmp.Or(cursor, "0"), 16, 64)
	if err != nil {
		return nil, "", fmt.Errorf("%w %.100q; pass that of the previous answer, or none", ErrBadCursor, cursor)
	}

	limit = min(cmp.Or(limit, defaultPage), maxPage)
	enough, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	for i := 0; i == 0 || i < maxListReads && len(keys) < limit && enough.Err() == nil; i++ {
		q := message.ReadState{Step: step, Hash: from, IsList: true, Page: peek.Page{Limit: limit - len(keys)}}
		a, err := r.read(ctx, q)
		if err != nil {
			return nil, "", fmt.Errorf("list keys of step %q: %w", step, err)
		}
		keys, from = append(keys, a.Listing.Keys...), a.Listing.Next
		if a.Listing.IsDone {
			return keys, "", nil
		}
	}
	return keys, strconv.FormatUint(from, 16), nil
}
