package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/actors/internal/feed"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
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
	ErrNoAnswer = feed.ErrNoAnswer
)

// rowPause is the time between two requests for a row that has no owner.
const rowPause = 20 * time.Millisecond

// ReadRow returns the committed row of a key in a table that the flow serves. While the job starts, restarts or moves
// the key, it waits until ctx or the run ends.
func (x Inspector) ReadRow(ctx context.Context, table, key string) (row Row, err error) {
	served, err := x.served(table)
	if err != nil {
		return row, err
	}
	answer, err := x.findRow(ctx, table, func() ([]byte, uint64, error) { return served.ParseKey(key) })
	if errors.Is(err, ErrBadKey) {
		return row, err
	}
	row.Checkpoint = answer.Checkpoint
	if err == nil && answer.Found {
		err = operator.Call(func() (err error) {
			row.JSON, err = served.JSON(answer.Data)
			return err
		})
	}
	if err != nil {
		return Row{}, fmt.Errorf("read key %.100q of table %q: %w", key, table, err)
	}
	return row, nil
}

// ReadValue is ReadRow for Go values. It stores the row in the value that row points at, if there is one.
func (x Inspector) ReadValue(ctx context.Context, table string, key, row any) (found bool, err error) {
	served, err := x.served(table)
	if err != nil {
		return false, err
	}
	keyType, rowType := served.Types()
	to := reflect.ValueOf(row)
	switch {
	case reflect.TypeOf(key) != keyType:
		return false, fmt.Errorf("table %q: %w: its keys have the type %v, not %T", table, ErrBadKey, keyType, key)
	case reflect.TypeOf(row) != reflect.PointerTo(rowType):
		return false, fmt.Errorf("table %q: a row is read into a *%v, not a %T", table, rowType, row)
	case to.IsNil():
		return false, fmt.Errorf("table %q: the pointer to the row is nil", table)
	}

	answer, err := x.findRow(ctx, table, func() ([]byte, uint64, error) { return served.EncodeKey(key) })
	if err == nil && answer.Found {
		err = operator.Call(func() error {
			value, err := served.Decode(answer.Data)
			if err == nil {
				to.Elem().Set(value)
			}
			return err
		})
	}
	if err != nil {
		return false, fmt.Errorf("read a row of table %q: %w", table, err)
	}
	return answer.Found, nil
}

// served returns the conversions of a table that the flow serves.
func (x Inspector) served(table string) (operator.RowText, error) {
	step := x.job.Graph.Step(table)
	if step == nil || step.Served == nil {
		return nil, fmt.Errorf("%w %q: flow %q serves %s", ErrNoTable, table, x.job.Graph.Flow, x.describeServed())
	}
	return step.Served, nil
}

// findRow asks for the row of the key whose encoding and hash encode returns.
func (x Inspector) findRow(
	ctx context.Context, table string, encode func() ([]byte, uint64, error),
) (answer message.Row, err error) {
	key, err := encodeKey(table, encode)
	if err != nil {
		return answer, err
	}
	q := message.ReadRow{Step: table, Key: key.Data, Hash: key.Hash}
	err = x.await(ctx, func() (bool, string) {
		// An error is that of a host that cannot be reached, so the attempt will end.
		answer, _ = x.job.Host.FindRow(ctx, q)
		if answer.IsPartial {
			return false, feed.HeldBack
		}
		return answer.IsAnswered, ""
	})
	return answer, err
}

// await repeats a request until the owner of its key answers. Ask may say what has kept the owner from answering.
func (x Inspector) await(ctx context.Context, ask func() (isAnswered bool, obstacle string)) error {
	why := feed.Restarting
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
	return feed.NoAnswer(why, x.job.TakesNoCheckpoints)
}

func (x Inspector) describeServed() string {
	if names := x.job.Graph.ServedTables(); len(names) > 0 {
		return strings.Join(names, ", ")
	}
	return "none; " + remedy.Say("add dataflow.Serve to it")
}
