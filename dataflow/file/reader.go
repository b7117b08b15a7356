package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/flyball-stream/flyball/dataflow/file/internal/follow"
	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A reader reads the records of one piece.
type reader struct {
	lines.Reader
	input      *input
	patience   time.Duration // see config
	beginsOpen bool          // the next line is the first of its piece, and may be within a quoted column of CSV
	restarts   bool          // the text starts again after the buffered lines
}

var _ operator.Reopener = (*reader)(nil)

// newReader returns a reader that is at the first line of an input.
func (s *source) newReader(ctx context.Context, in *input, resumed bool) (*reader, error) {
	d := s.newDecoder(&s.cfg)
	r := &reader{input: in, patience: s.cfg.patience}
	r.Reader = lines.Reader{
		End: in.to, FromStart: in.fromStart, Decoder: d, Add: s.add, CSV: csvOf(d), MeasureRow: r.measureRow,
		BeforeSkip: func() { in.at = r.position() }, Prefix: fmt.Sprintf("read %q: ", in.path),
	}
	r.Scanner = text.Scanner{
		Input: in.text, MaxLine: s.cfg.maxLine, Quoted: s.cfg.csv.MultiLine, Pos: in.at.Pos, Line: in.at.Line,
		AllowNUL: s.cfg.compression == Plain, EndsInQuotes: s.cfg.quoteFinder(d), Ends: endsFor(d),
	}
	if r.CSV != nil {
		warning := s.emptyRows // the next attempt has its own
		r.CSV.OnEmptyRow = func() { warning.Report(r.Origin) }
	}
	if recoder, ok := d.(*recoder); ok {
		r.Recode = recoder.recode
	}
	if s.cfg.setPosition != nil {
		r.Decoder = &positioner{d, r, s.cfg.setPosition}
	}
	if in.tail != nil {
		r.Kind, r.Scanner.Keep = lines.Followed, split.MaxChecked
	} else if in.bytes == nil {
		r.Kind = lines.Piped
	}

	if err := r.Start(ctx, in.from > 0, resumed); err != nil {
		return nil, err
	}
	return r, r.findOpenRow()
}

// read appends the available records to in, and waits for at least one.
func (r *reader) read(ctx context.Context, in intake) (err error) {
	defer func() { err = markPermanent(err) }()
	if r.input.tail != nil {
		defer in.Trim()
	}
	before := in.Len()
	defer operator.Recover(&err)
	if err := r.refuseOpenRow(ctx, in); err != nil {
		return err
	}
	for size := operator.BatchBytes; size > 0 && !in.Full(); {
		switch size, err = r.Read(ctx, in, size); {
		case err != lines.ErrDrained:
		case in.Len() > before:
			return nil // the next line is not in the buffer, and to fill it may take long
		case r.hasCaughtUp(in):
			in.CatchUp()
			return nil
		case r.input.tail != nil && in.Polling() && r.input.tail.ReportEnd(in.ReachEnd):
			return nil
		default:
			err = r.fill(ctx, in)
		}

		if errors.Is(err, follow.ErrLost) {
			// The rest of the text is gone. What has arrived of its last line goes to the policy.
			r.Raw = r.Scanner.Drop()
			in.Refuse(err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// hasCaughtUp reports whether a preload need not wait for more lines than the buffer had.
func (r *reader) hasCaughtUp(in intake) bool {
	return r.input.tail != nil && in.Loading() && !r.Scanner.EOF && r.input.tail.HasCaughtUp()
}

// Origin returns the place of the latest line.
func (r *reader) Origin() operator.Origin {
	o := r.Reader.Origin()
	o.Place = r.input.path
	return o
}

// fill waits for more bytes. At the end of the input it returns io.EOF or restarts the text.
func (r *reader) fill(ctx context.Context, in intake) error {
	if r.Scanner.EOF {
		return r.atEnd()
	}
	if t := r.input.tail; t != nil && !t.IsReady() {
		r.Raw = nil
		r.Scanner.Shrink()
		if err := in.Wait(func() error { return t.Wait(ctx, in.Polling()) }); err != nil {
			return err
		}
	}
	return r.fillBuffer(ctx)
}

// fillBuffer reads more bytes. A followed file must be ready.
func (r *reader) fillBuffer(ctx context.Context) error {
	err := r.Scanner.Fill(ctx)
	if len(r.Scanner.Unread()) > 0 { // so a followed file was found
		if err := r.FindEnds(context.WithoutCancel(ctx)); err != nil {
			return err
		}
	}
	switch {
	case err == nil || err == io.EOF || errors.Is(err, follow.ErrSilent):
		return nil
	case errors.Is(err, follow.ErrRestart):
		r.Scanner.EOF, r.restarts = true, true // first, the last line may have no end
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return r.errorHere(err)
}

func (r *reader) atEnd() error {
	if !r.restarts {
		return r.AtEnd()
	}
	r.restarts = false
	r.Restart()
	r.input.at = split.Position{} // its hashes describe the old text, which may be as long as the new one
	return nil
}

// errorHere adds the position of the scanner to an error of the input.
func (r *reader) errorHere(err error) error {
	if r.input.hasGrown && errors.Is(err, text.ErrCutOff) {
		err = fmt.Errorf("%w; the checkpoint says how long it was, so start over with another "+
			"state directory", err)
	}
	return r.ErrorHere(err)
}

// Offset returns the position after the last record.
func (r *reader) Offset() []byte {
	if !r.IsSkipping() {
		r.input.at = r.position()
	}
	return r.input.at.Append(nil)
}

func (r *reader) position() split.Position {
	p := r.input.at
	p.Pos, p.Line = r.Scanner.Pos, r.Scanner.Line
	if r.input.tail != nil {
		var last []byte
		if p.Pos != r.input.at.Pos {
			last = r.Scanner.Consumed()
			last = last[max(0, len(last)-int(min(p.Pos, split.MaxChecked))):]
		}
		r.input.tail.Describe(&p, last)
	}
	return p
}

// Reopening returns the number of bytes that must be decompressed again to resume at the current
// position.
func (r *reader) Reopening() int64 {
	if r.input.isCompressed {
		return r.Scanner.Pos
	}
	return 0
}

// Close closes the file.
func (r *reader) Close() error { return r.input.text.Close() }
