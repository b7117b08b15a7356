package parquet

import (
	"errors"
	"fmt"
	"io"
	"time"
	"unsafe"

	pq "github.com/parquet-go/parquet-go"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// magic ends a Parquet file.
const magic = "PAR1"

// readBufferBytes is the size of a read, which is a request if the file is an object.
const readBufferBytes = 512 << 10

func openFooter(in *io.SectionReader) (f *pq.File, err error) {
	defer recoverDamage(&err)
	end := make([]byte, min(in.Size(), int64(len(magic))))
	if _, err := in.ReadAt(end, in.Size()-int64(len(end))); err != nil && err != io.EOF {
		return nil, err
	}
	switch string(end) {
	case magic:
	case "PARE":
		return nil, errors.New("the file is encrypted, which is not supported")
	default:
		return nil, errors.New("the file does not end like Parquet: it has another format, or is cut off")
	}
	f, err = pq.OpenFile(in, in.Size(), pq.SkipMagicBytes(true), pq.SkipPageIndex(true), pq.SkipBloomFilters(true),
		lenientCodecs)
	if err != nil {
		return nil, fmt.Errorf("the footer is damaged, or has a form that is not supported: %v", err)
	}
	return f, nil
}

func countRowGroups(in *io.SectionReader) (int, error) {
	f, err := openFooter(in)
	if err != nil {
		return 0, err
	}
	return len(f.RowGroups()), nil
}

// recoverDamage turns the panic of a cursor into an error, and also one of the library, which bad input may cause.
func recoverDamage(err *error) {
	switch p := recover().(type) {
	case nil:
	case damage:
		*err = p.error
	default:
		*err = fmt.Errorf("the file is damaged"+remedy.Say(", or a method UnmarshalText has panicked")+": %v", p)
	}
}

// A decoder reads the rows of a file.
type decoder struct {
	file    *pq.File
	zone    *time.Location // of local times, or nil
	groups  []pq.RowGroup
	cursors []*cursor // of the columns that have a field
	fill    filler

	at      container.Position
	rows    int64 // of the open row group; 0 if none is open
	before  int64 // rows of the earlier row groups
	refusal error // of the current row
}

// open returns a decoder of records with the shape.
func (s *shape) open(in *io.SectionReader, at container.Position, zone *time.Location) (container.Decoder, error) {
	return open(in, at, func(d *decoder, root *node) (filler, error) {
		d.zone = zone
		if s.hasDuration() {
			if err := setDurationUnits(root, d.file); err != nil {
				return nil, err
			}
		}
		return d.bindStruct(s, root)
	})
}

func open(
	in *io.SectionReader, at container.Position, bind func(d *decoder, root *node) (filler, error),
) (_ container.Decoder, err error) {
	defer recoverDamage(&err)
	f, err := openFooter(in)
	if err != nil {
		return nil, err
	}
	d := &decoder{file: f, groups: f.RowGroups(), at: at}
	if at.End > 0 {
		d.groups = d.groups[:min(at.End, len(d.groups))]
	}
	for _, g := range d.groups[:min(at.Section, len(d.groups))] {
		d.before += g.NumRows()
	}
	if d.fill, err = bind(d, rootOf(f)); err != nil {
		return nil, err
	}
	return d, nil
}

func (d *decoder) Next(record unsafe.Pointer) (err error) {
	defer recoverDamage(&err)
	if d.at.Row >= d.rows && !d.nextGroup() {
		return io.EOF
	}
	d.refusal = nil
	d.fill(record)
	d.at.Row++
	if d.refusal != nil {
		return container.BadRecord{Err: fmt.Errorf("row %d: %w", d.before+d.at.Row, d.refusal)}
	}
	return nil
}

// nextGroup moves the cursors to the position, or to the next row group that has a row.
func (d *decoder) nextGroup() bool {
	for _, c := range d.cursors {
		if d.rows > 0 && c.hasMore() {
			c.fail(errors.New("it has more values than its row group has rows"))
		}
	}
	for d.rows = 0; d.at.Section < len(d.groups); d.at.Section, d.at.Row = d.at.Section+1, 0 {
		group := d.groups[d.at.Section]
		if d.at.Row < group.NumRows() {
			for _, c := range d.cursors {
				c.open(group, d.at.Section)
				c.skipRows(d.at.Row)
			}
			d.rows = group.NumRows()
			return true
		}
		d.before += group.NumRows()
	}
	return false
}

// refuse notes why the current row is not a record. The rest of it must still be read.
func (d *decoder) refuse(s *shape, n *node, err error) {
	if d.refusal == nil && s.path == "" { // the column is dynamic
		d.refusal = fmt.Errorf("column %q: %w", n.path(), err)
	} else if d.refusal == nil {
		d.refusal = fmt.Errorf("column %q, field %s: %w", n.path(), s.path, err)
	}
}

func (d *decoder) Position() container.Position { return d.at }

// Origin has the number of the row as its line.
func (d *decoder) Origin() operator.Origin { return operator.Origin{Line: d.before + d.at.Row} }

// Reopening estimates the bytes of the row group before the position.
func (d *decoder) Reopening() int64 { return 8 * d.at.Row * int64(len(d.cursors)) }

func (d *decoder) Close() error {
	for _, c := range d.cursors {
		c.close()
	}
	return nil
}
