package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Row is what a committed checkpoint has for a key of a served table.
type Row struct {
	Checkpoint uint64 // 0 before the first one
	JSON       []byte // nil if the key has no row
}

// Errors of [Inspector.ReadRow].
var (
	// ErrNoTable says that the flow serves no table of a name.
	ErrNoTable = errors.New("no table")
	// ErrBadKey says that a text is no key of a table.
	ErrBadKey = errors.New("bad key")
	// ErrNoAnswer says that the job does not run, restarts, or moves the key. A later request may succeed.
	ErrNoAnswer = errors.New("no answer")
)

// rowPause is the time between two requests for a row that has no owner.
const rowPause = 20 * time.Millisecond

// ReadRow returns the committed row of a key in a table that the flow serves. While the job starts, restarts or moves
// the key, it waits until ctx or the run ends.
func (x Inspector) ReadRow(ctx context.Context, table, key string) (row Row, err error) {
	step := x.job.Graph.Step(table)
	if step == nil || step.Served == nil {
		return row, fmt.Errorf("%w %q: flow %q serves %s", ErrNoTable, table, x.job.Graph.Flow, x.describeServed())
	}
	q := message.ReadRow{Step: table}
	err = operator.Call(func() (err error) {
		q.Key, q.Hash, err = step.Served.ParseKey(key)
		return err
	})
	if err != nil {
		return row, fmt.Errorf("table %q: %w: %w", table, ErrBadKey, err)
	}

	var answer message.Row
	err = x.await(ctx, func() (bool, string) {
		// An error is that of a host that cannot be reached, so the attempt will end.
		answer, _ = x.job.Host.FindRow(ctx, q)
		return answer.IsAnswered, ""
	})
	row.Checkpoint = answer.Checkpoint
	if err == nil && answer.Found {
		err = operator.Call(func() (err error) {
			row.JSON, err = step.Served.JSON(answer.Data)
			return err
		})
	}
	if err != nil {
		return Row{}, fmt.Errorf("read key %.100q of table %q: %w", key, table, err)
	}
	return row, nil
}

// await repeats a request until the owner of its key answers. Ask may say what has kept the owner from answering.
func (x Inspector) await(ctx context.Context, ask func() (isAnswered bool, obstacle string)) error {
	why := "the flow starts, restarts or moves the key"
	for ; ctx.Err() == nil; env.Wait(ctx, rowPause) {
		if ended := x.job.Ended(); ended != nil {
			return fmt.Errorf("%w: %w", ErrNoAnswer, ended)
		}
		isAnswered, obstacle := ask()
		if isAnswered {
			return nil
		}
		why = cmp.Or(obstacle, why)
	}
	return fmt.Errorf("%w: %s; ask again", ErrNoAnswer, why)
}

func (x Inspector) describeServed() string {
	if names := x.job.Graph.ServedTables(); len(names) > 0 {
		return strings.Join(names, ", ")
	}
	return "none; add dataflow.Serve to it"
}
