package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A tableLoader reads the files of a [side] into its table.
type tableLoader struct {
	in    intake
	begin func() *operator.Fetch // gives the intake a new batch
	table interface {
		add(operator.Batch) (*duplicate, error)
	}

	offsets []int64 // of the records in the current batch
	size    int64   // bytes of text so far
}

// A duplicate is a second row with a key.
type duplicate struct {
	index        int // in its batch
	key, earlier any
}

// load reads all files of a source, which it does not change.
func (l *tableLoader) load(of *source) error {
	src := *of
	src.cfg.setPosition = func(record unsafe.Pointer, file int, offset int64) {
		l.offsets = append(l.offsets, offset)
		if of.cfg.setPosition != nil {
			of.cfg.setPosition(record, file, offset)
		}
	}

	splits, err := src.Splits(context.Background())
	if err != nil {
		return err
	}
	for _, split := range splits {
		if err := l.loadSplit(&src, split); err != nil {
			return err
		}
	}
	return nil
}

func (l *tableLoader) loadSplit(src *source, split operator.Split) (err error) {
	r, err := src.open(context.Background(), split, nil)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.Close()) }()
	if r.CSV != nil {
		r.CSV.SkipsEmptyRows = true // they have no key
	}

	for before := int64(0); ; before = r.Scanner.Pos {
		fetch := l.begin()
		l.offsets = l.offsets[:0]
		end := r.read(context.Background(), l.in)
		if end != nil && end != io.EOF {
			return end
		}

		// A table has no dead letters, so a line that is not a record is an error.
		if fetch.Refused != nil {
			return fetch.Refusal
		}
		if l.size += r.Scanner.Pos - before; l.size > src.cfg.maxTable {
			return fmt.Errorf("read %q: the table is larger than %d bytes; raise the limit with "+
				"file.MaxTable, or read it as a stream and join the two", r.input.path, src.cfg.maxTable)
		}

		d, err := l.table.add(fetch.Batch)
		if d != nil {
			return l.duplicateError(d, r)
		}
		if err != nil || end != nil {
			return err
		}
		fetch.Batch.Release()
	}
}

// duplicateError returns the error for a duplicate in the current batch.
func (l *tableLoader) duplicateError(d *duplicate, r *reader) error {
	offset := l.offsets[d.index]
	lines, err := r.CountLines(offset)
	if err != nil {
		return fmt.Errorf("read %q: count lines: %w", r.input.path, err)
	}
	err = operator.Errorf("read %q: line %d, byte %d: duplicate key %s: an earlier row is %s; "+
		"a table has one row per key", r.input.path, lines+1, offset, operator.Quote(d.key),
		operator.Quote(d.earlier))
	return operator.Conceal(err, d.earlier) // the key may be a secret of the row
}
