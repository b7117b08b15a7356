package watch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"strconv"

	"github.com/flyball-stream/flyball/actors"
)

// An Update is a step in the stream of a table.
type Update struct {
	Start   bool
	Changes []RowText
	Commit  uint64
}

// A RowText is a change as clients get it. A row is a number, or an object with the field V.
type RowText struct {
	Key     string
	Row     json.RawMessage
	Deleted bool
}

func (r RowText) parse() (c Change, err error) {
	c.IsDeleted = r.Deleted
	if c.Key, err = strconv.ParseInt(r.Key, 10, 64); err != nil || r.Deleted || json.Unmarshal(r.Row, &c.Value) == nil {
		return c, err
	}
	var row struct{ V int64 }
	if err := json.Unmarshal(r.Row, &row); err != nil {
		return c, fmt.Errorf("key %s has the row %q: %w", r.Key, r.Row, err)
	}
	return Change{Key: c.Key, Value: row.V}, nil
}

// A Source opens a stream, which ends with an error. It must end when ctx does.
type Source func(ctx context.Context, s Scope) iter.Seq2[Update, error]

// OfJob returns the streams of a table of the job that is current when they open. That may be nil.
func OfJob(current func() *actors.Job, table string) Source {
	return func(ctx context.Context, s Scope) iter.Seq2[Update, error] {
		return func(yield func(Update, error) bool) {
			if err := follow(ctx, current(), table, s, yield); err != nil {
				yield(Update{}, err)
			}
		}
	}
}

// follow yields the updates of a job. It returns nil if the caller wants no more.
func follow(ctx context.Context, job *actors.Job, table string, s Scope, yield func(Update, error) bool) error {
	if job == nil {
		return errors.New("no process has started")
	}
	w, err := job.Watch(ctx, table, s.Key())
	if err != nil {
		return err
	}
	defer w.Close()
	for err == nil {
		var updates []actors.Update
		updates, err = w.Next(ctx)
		for _, u := range updates {
			if !yield(updateOf(u), nil) {
				return nil
			}
		}
	}
	return err
}

func updateOf(from actors.Update) Update {
	u := Update{Start: from.Start, Commit: from.Commit}
	if from.Changes != nil {
		for _, c := range from.Changes.All {
			u.Changes = append(u.Changes, RowText{c.KeyText, json.RawMessage(c.RowJSON), c.IsDeleted})
		}
	}
	return u
}
