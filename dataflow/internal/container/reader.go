package container

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// An input gives a file to a format. It keeps the error of the store, which decoders may hide or take for the end.
type input struct {
	store   Store
	file    File
	ctx     context.Context // of the current call
	open    Input           // nil until the first read
	failure error
}

func (in *input) ReadAt(b []byte, at int64) (int, error) {
	if in.failure == nil && in.open == nil {
		in.open, in.failure = in.store.Open(in.file)
	}
	if in.failure == nil && len(b) > 0 {
		in.failure = in.open.ReadAt(in.ctx, b, at)
	}
	if in.failure != nil {
		return 0, in.failure
	}
	return len(b), nil
}

// explain returns the cause of a format's error. Unless a service has failed, the content of the file is to blame.
func (in *input) explain(err error) error {
	switch {
	case in.failure != nil:
		return in.failure
	case err == nil || err == io.EOF || operator.IsUnavailable(err) || operator.IsPermanent(err):
		return err
	}
	return Unreadable{err}
}

func (in *input) close() (err error) {
	if in.open != nil {
		err = in.open.Close()
	}
	in.open, in.failure = nil, nil
	return err
}

func isUnreadable(err error) bool {
	_, ok := errors.AsType[Unreadable](err)
	return ok
}

// A reader reads one split.
type reader struct {
	source    *Source
	site      operator.Site
	emptyRows *EmptyRowWarning
	input     input
	decoder   Decoder  // nil until the first read, and after an error
	at        Position // behind the latest read
	values    []string // of the source's partitions
}

var _ operator.Reopener = (*reader)(nil)

func (s *Source) open(split operator.Split, offset []byte) (*reader, error) {
	p, err := parsePayload(split)
	if err != nil {
		return nil, operator.Permanent(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &reader{source: s, site: s.site, emptyRows: s.emptyRows, input: input{store: s.Store, file: p.File}}
	if offset == nil {
		r.at = Position{Section: p.Section, End: p.End}
	} else if json.Unmarshal(offset, &r.at) != nil || min(r.at.Row, r.at.Byte, int64(r.at.Section)) < 0 {
		return nil, operator.Permanent(fmt.Errorf("open split %q: the offset %q is corrupt", split.ID, offset))
	}
	return r, nil
}

// An intake is an [operator.Intake] of any type of records.
type intake interface {
	Full() bool
	TakeAt(operator.Timestamp)
	Refuse(error)
}

// read fills an intake. Slot returns its memory for the next record, which is zero.
func (r *reader) read(ctx context.Context, in intake, slot func() unsafe.Pointer) (err error) {
	if err := ctx.Err(); err != nil {
		return err
	}
	if r.input.file.Size == 0 && r.source.SkipsEmpty {
		return io.EOF
	}
	r.input.ctx = ctx
	if r.decoder == nil {
		err = r.start()
	}
	if err == nil {
		err = r.fill(in, slot)
	}
	if err = r.input.explain(err); err == nil || err == io.EOF {
		return err
	}

	_ = r.Close()
	switch name := r.input.file.Name; {
	case !isUnreadable(err):
		return err
	case r.source.SkipsUnreadable:
		r.site.LeaveOut("unreadable", 1, "repair the files that the log names, and store them under new names")
		r.site.Log.Warn("left out the rest of a file", "file", name, "err", err)
		return io.EOF
	default:
		return r.errUnreadable(err)
	}
}

func (r *reader) errUnreadable(cause error) error {
	return operator.Permanent(fmt.Errorf("read %q: %w. "+
		remedy.Say("To go on without the rest of it, use the option %s.SkipUnreadable"),
		r.input.file.Name, cause, r.source.Package))
}

func (r *reader) start() (err error) {
	r.values = nil
	for _, p := range r.source.Partitions {
		value, ok := HiveValue(r.input.file.Name, p.Name)
		if !ok {
			return fmt.Errorf("the path has no directory %s=…; correct the option %s.FromPartition", p.Name,
				r.source.Package)
		}
		r.values = append(r.values, value)
	}
	r.decoder, err = r.source.Format.Open(io.NewSectionReader(&r.input, 0, r.input.file.Size), r.at)
	if finder, ok := r.decoder.(emptyRowFinder); ok {
		finder.OnEmptyRow(func() { r.emptyRows.Report(r.Origin) })
	}
	return err
}

func (r *reader) fill(in intake, slot func() unsafe.Pointer) error {
	defer func() { r.at = r.decoder.Position() }()
	for !in.Full() {
		record := slot()
		switch err := r.decoder.Next(record); {
		case err == nil:
			for i, value := range r.values {
				r.source.Partitions[i].Set(record, value)
			}
			in.TakeAt(operator.MinTimestamp)
		case IsBadRecord(err):
			in.Refuse(fmt.Errorf("read %q: %w", r.input.file.Name, err))
		default:
			return err
		}
	}
	return nil
}

// Origin returns the place of the latest record.
func (r *reader) Origin() operator.Origin {
	o := r.decoder.Origin()
	o.Place = r.input.file.Name
	return o
}

// Offset returns the position as JSON.
func (r *reader) Offset() []byte {
	b, _ := json.Marshal(r.at) // it has only integers
	return b
}

// Reopening implements [operator.Reopener].
func (r *reader) Reopening() int64 {
	if r.decoder == nil {
		return 0
	}
	return r.decoder.Reopening()
}

// Close closes the file. The next read opens it again.
func (r *reader) Close() (err error) {
	if r.decoder != nil {
		err = r.decoder.Close()
	}
	r.decoder = nil
	return errors.Join(err, r.input.close())
}
