// Package lines turns lines into records.
//
//   - A [Reader] is the one decoder of lines. The sources of package file use it, and so does Format. It decodes
//     plain lines in blocks if it has a [BlockDecoder], and all others one by one.
//   - [Format] and [Delimited] are the formats of files whose records follow each other: as lines, or each behind its
//     length. Lines may be compressed with gzip or zstd.
package lines

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Decoder turns lines into records of the type that it was made for.
type Decoder interface {
	// WantsHeader reports whether the first line of a file goes to Header.
	WantsHeader() bool
	// Header reads the header. It returns false for an empty line, which is skipped.
	Header(line []byte) (ok bool, err error)
	// Decode sets a record, which is zero, to the one in a line. It returns false if the line has no
	// record, such as an empty one. It must not keep the line.
	Decode(line []byte, record unsafe.Pointer) (ok bool, err error)
}

// Headless has the methods of a Decoder whose files have no header.
type Headless struct{}

// WantsHeader returns false.
func (Headless) WantsHeader() bool { return false }

// Header is not called.
func (Headless) Header([]byte) (bool, error) { return true, nil }

// An Intake takes records and dead letters, as an [operator.Intake] does.
type Intake interface {
	Full() bool
	Refuse(error)
}

// An Adder adds records of one type to intakes.
type Adder struct {
	// Line adds the record in a line, and reports whether the intake is full then. It returns the decoder's error.
	Line func(in Intake, d Decoder, line []byte) (isFull bool, err error)
	// Slots returns the array of [operator.Intake.Slots], set to zero. It is nil if the intake takes no blocks.
	Slots       func(in Intake, n int) unsafe.Pointer
	RecordBytes int // the size of a slot
}

// A Kind says how much of a text can be read again.
type Kind byte

// The kinds of text.
const (
	Whole    Kind = iota // a file that does not change
	Piped                // only the first HeadBytes that have arrived
	Followed             // a file that grows, and may not exist yet or any more
)

// HeadBytes is the length of the beginning of a text that is not [Whole] in which a Reader looks for decimal marks.
const HeadBytes = 64 << 10

// A Reader turns the lines of a text into records and dead letters. It finds the header, the line ends and the decimal
// marks of CSV, and the end of a row with a stray quote. What it finds depends only on the text, and not on where
// reading has resumed.
//
// Its owner opens the text, fills the Scanner and stores the position.
type Reader struct {
	Scanner text.Scanner
	End     int64 // lines that begin here or later belong to another reader
	Kind    Kind
	// FromStart returns the text from its start, beside the Input of the Scanner.
	FromStart func() (text.Input, error)

	Decoder Decoder
	Add     Adder
	CSV     *plaintext.CSVDecoder        // that Decoder is or wraps; nil for other formats
	Recode  func([]byte) ([]byte, error) // converts a line for CSV as Decoder does; nil for UTF-8
	// MeasureRow calls [text.Scanner.MeasureRow] for CSV. The owner decides how long it waits for more text.
	MeasureRow func(ctx context.Context, isOpen bool) (int, error)
	// BeforeSkip, if not nil, is called before the Scanner moves into a line that is too long. See IsSkipping.
	BeforeSkip func()

	Prefix string            // of errors
	Caller plaintext.Package // whose options errors recommend
	Raw    []byte            // the latest line, for dead letters; valid until the next Fill

	tooLong     error    // set while a line that is too long is skipped
	hasHeader   bool     // the decoder has read the header, or wants none
	preamble    preamble // the lines above the header
	isResumed   bool     // the header may be before the position where reading resumed
	linesBefore int64    // lines of the text before the first one of the Scanner; -1 if not counted yet
	sampled     int64    // bytes at the start of the text that learnMarks has passed on
	hasSampled  bool     // learnMarks will not find more
	blocks      blocks
}

// Start reads what the Scanner has passed by: the line ends and the header. If the text is cut, the Scanner counts
// lines from the cut, and the line at the cut belongs to the previous reader, unless reading has resumed behind it.
func (r *Reader) Start(ctx context.Context, isCut, resumed bool) error {
	if isCut {
		r.linesBefore = -1
	}
	if r.Add.Slots != nil {
		r.blocks.decoder, _ = r.Decoder.(BlockDecoder)
	}
	r.hasHeader = !r.Decoder.WantsHeader()
	if r.Kind == Followed {
		r.isResumed = r.Scanner.Pos > 0
		return nil // the file may not have been found yet, so findHeader reads the header
	}

	if err := r.FindEnds(ctx); err != nil {
		return err
	}
	if isCut && !resumed {
		if err := r.Scanner.SkipLine(ctx); err != nil {
			return r.ErrorHere(err)
		}
	}
	// At the start of a file, findHeader gets the header like any other line.
	if !r.hasHeader && r.Scanner.Pos > 0 {
		return r.readHeader(ctx, r.Scanner.Pos)
	}
	return nil
}

// Restart prepares for a new text in the same input.
func (r *Reader) Restart() {
	r.Scanner.Restart()
	r.hasHeader, r.isResumed = !r.Decoder.WantsHeader(), false
	if r.CSV != nil {
		r.sampled, r.hasSampled, r.Scanner.Ends = 0, false, text.Undecided
	}
}

// HasHeader reports whether the next line may be a record.
func (r *Reader) HasHeader() bool { return r.hasHeader }

// IsSkipping reports whether the Scanner is within a line, so that reading cannot resume at its position.
func (r *Reader) IsSkipping() bool { return r.tooLong != nil }

// AtEnd returns the error for the end of the text. It is io.EOF unless the text had lines, but no header.
func (r *Reader) AtEnd() error {
	if !r.hasHeader && r.preamble.err != nil {
		return r.preamble.err
	}
	return io.EOF
}

// ErrDrained is the error of Read if the Scanner has no whole line.
var ErrDrained = errors.New("no line is buffered")

// Read adds the buffered lines to an intake, until it is full or they have the given size. It returns the size that is
// left, and io.EOF at End.
func (r *Reader) Read(ctx context.Context, in Intake, size int) (left int, err error) {
	for isFull := in.Full(); !isFull && size > 0; isFull = in.Full() {
		if r.tooLong != nil {
			if !r.Scanner.SkipRest() {
				return size, ErrDrained
			}
			in.Refuse(r.tooLong)
			r.tooLong = nil
			continue
		}
		if size, err = r.addLines(ctx, in, size); err != nil {
			return size, err
		}
	}
	return size, nil
}

// addLines is the loop of Read that runs for each record. It also returns after a line that it has not added.
func (r *Reader) addLines(ctx context.Context, in Intake, size int) (int, error) {
	for isFull := false; !isFull && size > 0; {
		if r.blocks.decoder != nil && r.blocks.left == 0 && r.hasHeader {
			used, isWhole := r.addBlock(in, size)
			if size -= used; size == 0 || in.Full() {
				break
			}
			if isWhole { // otherwise the decoder may have stopped before the next line
				continue
			}
		}
		if r.Scanner.Pos >= r.End {
			return size, io.EOF
		}
		line, ok, err := r.Scanner.Next()
		size, r.blocks.left = size-len(line), max(0, r.blocks.left-len(line))
		if !ok {
			return size, r.handleScanError(line, err, in)
		}
		r.Raw = line
		if !r.hasHeader {
			if isRecord, err := r.findHeader(line); !isRecord {
				return size, err
			}
		}
		if isFull, err = r.Add.Line(in, r.Decoder, line); err != nil {
			return size, r.handleDecodeError(ctx, line, err, in)
		}
	}
	return size, nil
}

// MaxRaw is the number of bytes of a line that is too long in its dead letter.
const MaxRaw = 4 << 10

// handleScanError handles the lack of a line. An error of the scanner may concern only one line.
func (r *Reader) handleScanError(line []byte, err error, in Intake) error {
	switch {
	case err == nil:
		return ErrDrained
	case errors.Is(err, text.ErrTooLong) && r.hasHeader:
		// If quotes are open in the line, it ends at the next line end all the same.
		if r.BeforeSkip != nil {
			r.BeforeSkip()
		}
		begin := r.Scanner.Ends.FirstLine(r.Scanner.Unread())
		r.Raw, r.tooLong = bytes.Clone(begin[:min(len(begin), MaxRaw)]), r.ErrorHere(err)
		return nil
	case errors.Is(err, text.ErrNUL):
		return r.Refuse(line, r.advise(err), in)
	}
	return r.ErrorHere(err)
}

// handleDecodeError handles a line that the decoder has refused.
func (r *Reader) handleDecodeError(ctx context.Context, line []byte, err error, in Intake) error {
	if r.CSV != nil && errors.Is(err, plaintext.ErrUnknownMark) {
		if err := r.learnMarks(ctx); err != nil {
			return err
		}
		if _, err = r.Add.Line(in, r.Decoder, line); err == nil {
			return nil
		}
	}
	if r.CSV != nil && errors.Is(err, plaintext.ErrQuotes) {
		return r.refuseRow(ctx, r.LineError(line, err), in)
	}
	return r.Refuse(line, err, in)
}

// Refuse makes a dead letter of the latest line, or returns an error that concerns the rest of the text.
func (r *Reader) Refuse(line []byte, err error, in Intake) error {
	err = r.LineError(line, err)
	if !r.hasHeader || errors.As(err, &plaintext.FormError{}) && r.Scanner.Last.Pos == 0 ||
		errors.Is(err, plaintext.ErrOtherHeader) {
		return err // the rest of the file has no records in this form
	}

	r.Raw = line
	in.Refuse(err)
	return nil
}

// refuseRow makes a dead letter of the row that begins with the latest line, whose quotes are wrong. If the line opens
// a quoted column that a later line closes properly, the lines between them are text of that column and must not
// become records. Otherwise the quote is a stray one, and only the first line is refused.
func (r *Reader) refuseRow(ctx context.Context, cause error, in Intake) error {
	r.Scanner.Rewind()
	n, err := r.MeasureRow(ctx, false)
	if err != nil {
		return err
	}
	r.Raw = r.Scanner.TakeRow(n)
	in.Refuse(cause)
	return nil
}

// scanHead returns a scanner with the options of the reader for the text from its start.
func (r *Reader) scanHead(in text.Input) *text.Scanner {
	s := &r.Scanner
	return &text.Scanner{Input: in, MaxLine: s.MaxLine, Ends: s.Ends, Quoted: s.Quoted, EndsInQuotes: s.EndsInQuotes}
}

// FindEnds tells a scanner that does not begin at the start of CSV how its lines end.
func (r *Reader) FindEnds(ctx context.Context) error {
	s := &r.Scanner
	if s.Ends != text.Undecided || s.Pos == 0 {
		return nil
	}
	in, err := r.FromStart()
	if err == nil {
		s.Ends, err = text.ReadEnds(ctx, in, s.MaxLine)
	}
	if err != nil && ctx.Err() == nil {
		return r.errorf("first line: %w", err)
	}
	return err
}

// findHeader handles a line that comes while the decoder has no header. It reports whether the line
// is a record, because the header stands before the position where reading resumed.
func (r *Reader) findHeader(line []byte) (isRecord bool, err error) {
	if r.isResumed {
		if err := r.readHeader(context.Background(), r.Scanner.Last.Pos); err != nil {
			return false, err
		}
		r.isResumed = false
	}
	if r.hasHeader {
		return true, nil
	}

	if r.hasHeader, err = r.Decoder.Header(line); err != nil {
		err = r.LineError(line, err)
	}
	if isTitle := errors.Is(err, plaintext.ErrNotHeader); isTitle && r.Kind != Followed {
		err = r.preamble.add(err)
	} else if isTitle {
		err = fmt.Errorf("%w; if the line is a title, remove it: a followed file must begin with its header", err)
	}
	return false, err
}

// readHeader reads the header of a text whose lines are read from pos.
func (r *Reader) readHeader(ctx context.Context, pos int64) error {
	in, err := r.FromStart()
	if err != nil {
		return r.errorf("header: %w", err)
	}
	defer in.Close()

	head := r.scanHead(in)
	var above preamble
	for !r.hasHeader {
		line, err := head.NextOrWait(ctx)
		if errors.Is(err, io.EOF) && above.err == nil {
			return nil // all lines are empty
		}
		if err == nil {
			if r.hasHeader, err = r.Decoder.Header(line); err != nil {
				err = fmt.Errorf("line %d, byte %d: %w", head.Last.Line+1, head.Last.Pos, err)
			}
		}
		if errors.Is(err, io.EOF) || errors.Is(err, plaintext.ErrNotHeader) {
			err = above.add(err)
		}
		if err != nil {
			return r.errorf("header: %w", r.advise(err))
		}
	}
	r.hasHeader = pos >= head.Pos // otherwise the scanner still returns the header
	return nil
}

// A preamble counts the lines above the header of a file, such as a title.
type preamble struct {
	lines int
	err   error // why the first of the lines is not a header
}

// maxPreamble is the number of lines that may stand above a header, not counting empty ones.
const maxPreamble = 10

// add adds a line that is not a header, or the end of the file. It returns the error of the first
// line if there are too many lines or the file has no header.
func (p *preamble) add(err error) error {
	p.err = cmp.Or(p.err, err)
	p.lines++
	if p.lines > maxPreamble || errors.Is(err, io.EOF) {
		return p.err
	}
	return nil
}

// learnMarks passes the beginning of the text to the decoder, for an ambiguous number in the latest line. Of a followed
// file it passes only lines above that one, because a replay could find more below it.
func (r *Reader) learnMarks(ctx context.Context) error {
	if r.hasSampled {
		return nil
	}
	limit := int64(plaintext.MarkBytes)
	if r.Kind == Followed {
		limit = min(HeadBytes, r.Scanner.Last.Pos)
	}

	in, err := r.FromStart()
	if r.Kind == Followed && errors.Is(err, fs.ErrNotExist) {
		return nil // it was removed
	} else if err != nil {
		return r.ErrorHere(err)
	}
	defer in.Close()

	head := r.scanHead(in)
	next := head.NextEnded
	if r.Kind == Whole {
		next = head.NextOrWait
	}
	for head.Pos < limit {
		line, err := next(ctx)
		if err == io.EOF || errors.Is(err, text.ErrTooLong) || errors.Is(err, text.ErrCutOff) {
			break
		} else if err != nil && !errors.Is(err, text.ErrNUL) {
			return r.errorf("decimal marks: %w", err)
		}
		if head.Pos > r.sampled {
			r.sampled = head.Pos
			r.learn(line)
		}
	}
	r.hasSampled = r.Kind == Whole || r.Scanner.Last.Pos >= HeadBytes
	return nil
}

func (r *Reader) learn(line []byte) {
	var err error
	if r.Recode != nil {
		line, err = r.Recode(line)
	}
	if err == nil {
		r.CSV.LearnMarks(line, r.Kind == Followed)
	}
}

// Origin returns the place of the latest line, without the name of the file.
func (r *Reader) Origin() operator.Origin {
	r.scanTaken()
	line, _ := r.lineNumber() // 0 is unknown; the offset is enough to find the line
	return operator.Origin{Line: line, Offset: r.Scanner.Last.Pos, Raw: r.Raw}
}

func (r *Reader) errorf(format string, args ...any) error {
	return fmt.Errorf("%s%w", r.Prefix, operator.Errorf(format, args...))
}

// advise adds the remedy to an error of a scanner.
func (r *Reader) advise(err error) error {
	switch {
	case errors.Is(err, text.ErrTooLong):
		return fmt.Errorf("%w; %s", err, r.Caller.Advice().TooLong)
	case errors.Is(err, text.ErrNUL):
		return fmt.Errorf("%w; %s", err, r.Caller.Advice().NUL)
	}
	return err
}

// ErrorHere adds the position of the scanner to an error.
func (r *Reader) ErrorHere(err error) error {
	if !errors.Is(err, text.ErrTooLong) {
		return r.errorf("at byte %d: %w", r.Scanner.Pos, err)
	}
	n, countErr := r.lineNumber()
	if countErr != nil {
		return countErr
	}
	return r.errorf("line %d, byte %d: %w", n, r.Scanner.Last.Pos, r.advise(err))
}

// maxQuote is the number of bytes of a line that an error quotes.
const maxQuote = 120

// LineError adds the place of the latest line and its beginning to an error.
func (r *Reader) LineError(line []byte, err error) error {
	n, countErr := r.lineNumber()
	if countErr != nil {
		return countErr
	}
	quote, ellipsis := line, ""
	if len(quote) > maxQuote {
		quote, ellipsis = quote[:maxQuote], "…"
	}
	return r.errorf("line %d, byte %d: %q%s: %w", n, r.Scanner.Last.Pos, operator.Private(quote), ellipsis, err)
}

// lineNumber returns the number of the latest line in the whole text. The lines before a cut
// are counted only when an error needs the number.
func (r *Reader) lineNumber() (int64, error) {
	if r.linesBefore < 0 {
		n, err := r.CountLines(r.Scanner.Last.Pos)
		if err != nil {
			return 0, r.errorf("count lines: %w", err)
		}
		r.linesBefore = n - r.Scanner.Last.Line
	}
	return r.linesBefore + r.Scanner.Last.Line + 1, nil
}

// CountLines counts the line ends in the text before pos.
func (r *Reader) CountLines(pos int64) (lines int64, err error) {
	in, err := r.FromStart()
	if err != nil {
		return 0, err
	}
	defer in.Close()

	buf := make([]byte, text.ReadBytes)
	for pos > 0 {
		n, err := in.ReadContext(context.Background(), buf[:min(pos, text.ReadBytes)])
		lines += r.Scanner.Ends.Count(buf[:n])
		if pos -= int64(n); err == io.EOF && pos > 0 {
			return 0, io.ErrUnexpectedEOF
		} else if err != nil && pos > 0 {
			return 0, err
		}
	}
	return lines, nil
}
