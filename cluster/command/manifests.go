package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// listCheckpoints lists the readable checkpoints and returns an error for each damaged one.
func (a *app) listCheckpoints(ctx context.Context, _ *cli.Command) error {
	if err := a.needStateOrJob(); err != nil {
		return err
	}
	list, err := a.readCheckpoints(ctx)
	if list == nil && err != nil {
		return err
	}
	all := []checkpoint{} // an empty list in JSON, not null
	for _, m := range list {
		all = append(all, newCheckpoint(m, false))
	}
	// Lists of a job's checkpoints, which nodes return, have the same field names.
	return errors.Join(err, a.printAs(map[string]any{"checkpoints": all}, "checkpoints", list))
}

func (a *app) showCheckpoint(ctx context.Context, id uint64, _ string) error {
	list, err := a.readCheckpoints(ctx)
	if list == nil && err != nil {
		return err
	}
	for _, m := range list {
		if m.ID == id {
			return a.printAs(newCheckpoint(m, true), "checkpoint", m)
		}
	}
	return cmp.Or(damageOf(err, id), fmt.Errorf("load checkpoint %d: %w", id, snapshot.ErrNotFound))
}

// printAs prints fields as JSON with -o json, and otherwise data with the named text template.
func (a *app) printAs(fields any, text string, data any) error {
	if a.cluster.Output == "json" {
		return a.encode(fields)
	}
	return a.writeText(a.Stdout, text, data)
}

// readCheckpoints returns the checkpoints in the state directory or the bucket, the oldest first. Its error joins one
// error for each checkpoint that cannot be read or, unless a flow has the directory open, lacks a segment. A running
// flow may have the directory open.
func (a *app) readCheckpoints(ctx context.Context) ([]*snapshot.Manifest, error) {
	if a.inBucket() {
		return a.bucketCheckpoints(ctx)
	}
	dir := a.settings.State
	list, err := snapshot.Checkpoints(dir, a.logger())
	if errors.Is(err, fs.ErrNotExist) && list == nil {
		return nil, noCheckpoints(dir)
	}
	return list, err
}

// damageOf returns the error about one checkpoint among the joined errors of readCheckpoints, or nil.
func damageOf(err error, id uint64) error {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok {
		return nil
	}
	for _, err := range joined.Unwrap() {
		if d, ok := errors.AsType[snapshot.Damage](err); ok && d.Checkpoint == id {
			return err
		}
	}
	return nil
}

// A checkpoint is the JSON form of a checkpoint in a state directory. Field names must not change between releases.
type checkpoint struct {
	ID        uint64    `json:"id"`
	Completed time.Time `json:"completed"`
	Bytes     int64     `json:"bytes"`
	Savepoint bool      `json:"savepoint"`
	Label     string    `json:"label"`
	Final     bool      `json:"final"`
	Flow      string    `json:"flow"`
	Entries   int       `json:"entries"`

	// Lists leave these out.
	Fingerprint string            `json:"fingerprint,omitempty"`
	Release     string            `json:"release,omitempty"`
	Attempt     int               `json:"attempt,omitempty"`
	Tasks       []checkpointTask  `json:"tasks,omitempty"`
	States      []checkpointState `json:"states,omitempty"`
	Splits      []checkpointSplit `json:"splits,omitempty"`
}

type checkpointTask struct {
	Name      string     `json:"name"`
	Subtask   int        `json:"subtask"`
	Watermark *time.Time `json:"watermark,omitempty"`
	ToCommit  int        `json:"toCommit"`
}

type checkpointState struct {
	Step     string `json:"step"`
	State    string `json:"state"`
	Entries  int    `json:"entries"`
	Bytes    int64  `json:"bytes"`
	Segments int    `json:"segments"`
	Key      string `json:"key"`
	Value    string `json:"value"`
	Meaning  string `json:"meaning"`
}

type checkpointSplit struct {
	Step      string     `json:"step"`
	Split     string     `json:"split"`
	Offset    []byte     `json:"offset"` // in the source's encoding, so JSON has it in base 64
	Done      bool       `json:"done"`
	Watermark *time.Time `json:"watermark,omitempty"`
}

// newCheckpoint converts a manifest. With details it adds the tasks, states and splits.
func newCheckpoint(m *snapshot.Manifest, details bool) checkpoint {
	contents := contentsOf(m)
	c := checkpoint{
		ID: m.ID, Completed: m.Created.UTC(), Bytes: contents.All.Bytes, Savepoint: m.Kind == snapshot.Savepoint,
		Label: m.Label, Final: m.Final, Flow: m.Flow, Entries: contents.All.Entries,
	}
	if !details {
		return c
	}

	c.Fingerprint, c.Release, c.Attempt = m.Fingerprint, m.Release, m.Attempt
	for _, t := range m.Tasks {
		c.Tasks = append(c.Tasks, checkpointTask{t.Vertex, t.Subtask, eventTime(t.Watermark), len(t.Commits)})
	}
	for _, s := range slices.SortedFunc(maps.Keys(contents.States), func(a, b state) int {
		return cmp.Or(cmp.Compare(a.Step, b.Step), cmp.Compare(a.State, b.State))
	}) {
		size := contents.States[s]
		c.States = append(c.States,
			checkpointState{s.Step, s.State, size.Entries, size.Bytes, size.Segments, s.Key, s.Value, s.Meaning})
	}
	for _, s := range contents.Splits {
		c.Splits = append(c.Splits, checkpointSplit{s.Step, s.ID, s.Offset, s.Done, eventTime(s.Watermark)})
	}
	return c
}

// eventTime converts a watermark. It returns nil before the first record and after the last one.
func eventTime(watermark int64) *time.Time {
	t := operator.Timestamp(watermark)
	if t == operator.MinTimestamp || t == operator.MaxTimestamp {
		return nil
	}
	at := t.Time()
	return &at
}
