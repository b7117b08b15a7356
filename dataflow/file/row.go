package file

import (
	"bytes"
	"context"
	"errors"

	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// measureRow is [text.Scanner.MeasureRow] for a text that may still grow.
func (r *reader) measureRow(ctx context.Context, isOpen bool) (int, error) {
	patient, cancel := context.WithTimeout(ctx, r.patience)
	defer cancel()

	n, err := r.Scanner.MeasureRow(isOpen, r.CSV.ScanQuotes, func() error { return r.fillPatiently(ctx, patient) })
	if ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded) {
		return 0, nil
	}
	return n, err
}

// fillPatiently reads more bytes. It waits for a writer until patient ends.
func (r *reader) fillPatiently(ctx, patient context.Context) error {
	if t := r.input.tail; t != nil && !t.IsReady() {
		if err := patient.Err(); err != nil {
			return err
		}
		if err := t.Wait(patient, false); err != nil {
			return err
		}
	}
	if stdin, ok := r.input.text.(*stdinText); ok && stdin.format == text.PlainFormat {
		ctx = patient // a decompressor could not go on after an error
	}
	return r.fillBuffer(ctx)
}

// findOpenRow notes whether a piece that was cut from a file may begin within a quoted column. That is so if a line
// before it opens one, and the lines since then fit into it.
func (r *reader) findOpenRow() error {
	s := &r.Scanner
	isCutCSV := r.CSV != nil && r.Kind == lines.Whole && r.input.from > 0
	if !isCutCSV || s.Line > 1 || s.Pos >= r.input.to || !r.HasHeader() {
		return nil
	}

	for _, most := range []int{text.HeadBytes, s.MaxLine + len("\n\r\n")} {
		before := make([]byte, min(int64(most), s.Pos))
		if _, err := text.ReadAt(r.input.bytes, before, s.Pos-int64(len(before))); err != nil {
			return r.errorHere(err)
		}
		if int64(len(before)) < s.Pos {
			_, before, _ = bytes.Cut(before, []byte{'\n'}) // the first line is not whole
		}
		if line, ok := r.lastBoundary(before); ok {
			r.beginsOpen = r.CSV.EndsInQuotes(line, false)
			return nil
		}
	}
	return nil
}

// lastBoundary returns the last line of an input that cannot be within a quoted column from its start to its end.
func (r *reader) lastBoundary(rest []byte) ([]byte, bool) {
	for bytes.IndexByte(rest, '"') >= 0 {
		from := bytes.LastIndexByte(rest[:bytes.LastIndexByte(rest, '"')], '\n') + 1
		line, _, _ := bytes.Cut(rest[from:], []byte{'\n'})
		line, rest = text.TrimEnd(line), rest[:from]
		if isOpen, isBroken := r.CSV.ScanQuotes(line, true); !isOpen || isBroken {
			return line, true
		}
	}
	return nil, false
}

var errOpenRow = errors.New("the line is within a quoted column that begins above it; read columns with line ends " +
	"with file.MultiLine")

// refuseOpenRow makes a dead letter of the end of a row that begins before the piece. The reader of the previous piece
// refuses the whole row. Skipping the lines here would rely on that, and lose them in silence if the two disagreed.
func (r *reader) refuseOpenRow(ctx context.Context, in intake) error {
	if !r.beginsOpen {
		return nil
	}
	n, err := r.measureRow(ctx, true)
	if err != nil {
		return err
	}
	r.beginsOpen = false
	if n == 0 {
		return nil
	}
	return r.Refuse(r.Scanner.Take(n), errOpenRow, in)
}
