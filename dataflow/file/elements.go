package file

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Elements describes the records that [ReadElements] finds in JSON.
type Elements[T any] struct {
	// Member is the name of the array whose elements are records, such as "features".
	Member string
	// Decoder returns the function that decodes the text of a record, as for [ReadFunc].
	Decoder func() func(text []byte, v *T) error
}

// ReadElements reads files of JSON objects, wherever their lines end. If an object has the array
// e.Member, each element of the array is a record, and the rest of the object is skipped. Any other
// object is a record itself. Paths are those of [ReadLines].
//
// Records are read one by one, so a file may be larger than memory. [MaxLine] limits the size of a
// record; the default is 64 MiB. Files are not cut into splits. With [Follow], a record is one line.
//
// Text that is not JSON fails the flow. So does a record that the decoder refuses, unless
// [dataflow.OnError] sets another policy.
func ReadElements[T any](
	g *dataflow.Graph, name, path string, e Elements[T], opts ...dataflow.ReadOption[T],
) dataflow.Stream[T] {
	if e.Decoder == nil {
		g.Fail(name, errors.New("the decoder is nil"))
	}
	src := newSource(g.Path(path), newFunc(e.Decoder), adderOf[T]())
	src.cfg.maxLine = defaultElement
	stream := dataflow.Read(g, name, &elementSource[T]{newTypedSource[T](src), e.Member}, opts...)
	src.cfg.splitBytes = wholeFile
	src.reportInvalid(g, name)
	return stream
}

const defaultElement = 64 << 20

// An elementSource is a source whose readers find records in JSON instead of lines.
type elementSource[T any] struct {
	*typedSource[T]
	member string
}

func (s *elementSource[T]) Open(ctx context.Context, piece operator.Split, offset []byte) (dataflow.Reader[T], error) {
	if s.Grows() {
		return s.typedSource.Open(ctx, piece, offset)
	}
	r, err := s.source.open(ctx, piece, offset)
	if err != nil {
		return nil, err
	}
	at := text.Mark{Pos: r.Scanner.Pos, Line: r.Scanner.Line}
	scanner := &elementScanner{member: s.member, in: jsonText{
		input: r.input.text, limit: int64(r.Scanner.MaxLine), start: at.Pos, read: at.Pos, counted: at,
	}}
	return &elementReader[T]{typedReader[T]{r}, scanner, !s.Replayable()}, nil
}

// An elementReader finds records with a scanner of its own. It tells the reader's scanner where they
// are, which has the position for checkpoints and errors.
type elementReader[T any] struct {
	typedReader[T]
	scanner *elementScanner
	mayWait bool
}

func (r *elementReader[T]) Read(ctx context.Context, in *operator.Intake[T]) error {
	return r.scanner.readInto(ctx, r.reader, in, r.mayWait)
}

// An elementScanner finds the records in JSON.
type elementScanner struct {
	member  string
	in      jsonText
	json    *jsontext.Decoder // nil before the first record
	base    int64             // position in the text of the decoder's offset 0
	inArray bool
}

// An element is the text of a record with its place.
type element struct {
	text       []byte
	begin, end text.Mark
}

// readInto appends records to in. If the input may block, it appends only one.
func (s *elementScanner) readInto(ctx context.Context, r *reader, in intake, mayWait bool) (err error) {
	defer func() { err = markPermanent(err) }()
	defer operator.Recover(&err)
	s.in.ctx = ctx
	for !in.Full() {
		e, err := s.next()
		switch {
		case errors.Is(err, errNoElement):
			return io.EOF
		case err != nil && ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
			return r.errorHere(errors.New("the JSON is cut off; replace the file by a complete one"))
		case err != nil:
			return r.errorHere(causeOf(err))
		}

		r.Raw, r.Scanner.Last, r.Scanner.Pos, r.Scanner.Line = e.text, e.begin, e.end.Pos, e.end.Line
		if _, err := r.Add.Line(in, r.Decoder, e.text); err != nil {
			in.Refuse(r.LineError(e.text, err))
		}
		if mayWait {
			break
		}
	}
	return nil
}

var errNoElement = errors.New("no further element")

// here returns the position of the decoder.
func (s *elementScanner) here() text.Mark { return s.in.markAt(s.base + s.json.InputOffset()) }

// newDecoder returns a decoder that accepts duplicate names and invalid UTF-8. The decoder of records checks the text
// later, where [dataflow.OnError] applies.
func newDecoder(r io.Reader) *jsontext.Decoder {
	return jsontext.NewDecoder(r, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// begin makes the decoder. A comma or a bracket shows that reading resumes within an array.
func (s *elementScanner) begin() (err error) {
	s.json, s.base = newDecoder(&s.in), s.in.start
	if s.base == 0 {
		return nil
	}
	s.json.PeekKind() // it reads up to the next character; the next token reports its error
	ahead := bytes.TrimLeft(s.json.UnreadBuffer(), " \t\r\n")
	if len(ahead) == 0 || ahead[0] != ',' && ahead[0] != ']' {
		return nil
	}

	const opening, tokens = `{"":[{}`, 5
	s.base = s.in.read - int64(len(ahead)+len(opening))
	s.json = newDecoder(io.MultiReader(strings.NewReader(opening), bytes.NewReader(ahead), &s.in))
	for i := 0; i < tokens && err == nil; i++ {
		_, err = s.json.ReadToken()
	}
	if err != nil {
		return err
	}
	return s.lookAhead()
}

// more reports whether the array or object goes on. If not, the next token is its end or an error.
func (s *elementScanner) more() bool {
	kind := s.json.PeekKind()
	return kind != jsontext.KindInvalid && kind != jsontext.KindEndArray && kind != jsontext.KindEndObject
}

// next returns the next record, or errNoElement.
func (s *elementScanner) next() (e element, err error) {
	if s.json == nil {
		err = s.begin()
	}
	for err == nil && e.text == nil {
		if s.inArray {
			return s.nextInArray()
		}
		e, err = s.nextObject()
	}
	return e, err
}

func (s *elementScanner) nextInArray() (e element, err error) {
	value, err := s.json.ReadValue()
	if err != nil {
		return e, err
	}
	e.text, e.end = value.Clone(), s.here()
	e.begin = text.Mark{Pos: e.end.Pos - int64(len(e.text)), Line: e.end.Line - lineEnds(e.text)}
	// A position directly before the end of a file that is cut off would seem to be outside the array.
	return e, s.lookAhead()
}

// lookAhead finds out whether the array goes on. If not, it skips the rest of its object.
func (s *elementScanner) lookAhead() error {
	if s.inArray = s.more(); s.inArray {
		return nil
	}
	_, err := s.json.ReadToken()
	for err == nil && s.more() {
		err = s.json.SkipValue() // a name or its value
	}
	if err == nil {
		_, err = s.json.ReadToken()
	}
	return err
}

// nextObject returns the next object as a record. If the object has the array, it stops there and
// returns no text.
func (s *elementScanner) nextObject() (e element, err error) {
	switch token, err := s.json.ReadToken(); {
	case errors.Is(err, io.EOF):
		return e, errNoElement
	case err != nil:
		return e, err
	case token.Kind() != jsontext.KindBeginObject:
		return e, operator.Errorf("found %.20q, want a JSON object; convert an array with jq '.[]'",
			operator.Private(token.String()))
	}

	e.begin, e.text = s.here(), []byte{'{'}
	e.begin.Pos--
	for s.more() {
		quoted, err := s.json.ReadValue()
		if err != nil {
			return e, err
		}
		name, _ := jsontext.AppendUnquote(nil, quoted) // only invalid UTF-8 can fail, which is checked later
		if string(name) == s.member {
			return element{}, s.enterArray()
		}
		if e.text, err = s.appendMember(e.text, quoted); err != nil {
			return e, err
		}
	}
	_, err = s.json.ReadToken()
	e.text, e.end = append(e.text, '}'), s.here()
	return e, err
}

// appendMember appends a quoted name, and the value that follows it, to the text of an object.
func (s *elementScanner) appendMember(object, name []byte) ([]byte, error) {
	if len(object) > 1 {
		object = append(object, ',')
	}
	object = append(append(object, name...), ':') // the next read overwrites name
	value, err := s.json.ReadValue()
	return append(object, value...), err
}

func (s *elementScanner) enterArray() error {
	token, err := s.json.ReadToken()
	switch {
	case err != nil:
		return err
	case token.Kind() != jsontext.KindBeginArray:
		return fmt.Errorf("the member %q is not an array", s.member)
	}
	return s.lookAhead()
}

// causeOf returns the error of the input or of the syntax that a decoder has wrapped. The decoder's own text has an
// offset that is wrong after a resume.
func causeOf(err error) error {
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		err = syntax.Err
	}
	if input, ok := errors.AsType[inputError](err); ok {
		return input.err
	}
	return err
}

// An inputError marks an error of a decoder's input.
type inputError struct{ err error }

func (e inputError) Error() string { return e.err.Error() }
func (e inputError) Unwrap() error { return e.err }

// A jsonText is the input of a JSON decoder. It counts lines and limits the size of records. It
// blanks a byte order mark and the record separators of RFC 7464.
type jsonText struct {
	ctx     context.Context
	input   text.Input
	limit   int64
	start   int64     // position of the latest mark
	read    int64     // position after the bytes that the decoder has
	counted text.Mark // lines are counted up to here
	latest  []byte    // the bytes from counted to read
}

func (t *jsonText) Read(p []byte) (int, error) {
	n, err := t.fill(p)
	if err != nil && err != io.EOF {
		err = inputError{err}
	}
	return n, err
}

func (t *jsonText) fill(p []byte) (int, error) {
	room := t.start + t.limit - t.read
	if room <= 0 {
		return 0, fmt.Errorf("a record has more than %d bytes; raise the limit with file.MaxLine", t.limit)
	}
	n, err := t.input.ReadContext(t.ctx, p[:min(int64(len(p)), text.ReadBytes, room)])
	if n == 0 {
		return 0, err
	}
	for i, c := range p[:n] {
		if at := t.read + int64(i); c == 0x1e || at < 3 && c == text.ByteOrderMark[at] {
			p[i] = ' '
		}
	}
	t.counted = text.Mark{Pos: t.read, Line: t.counted.Line + lineEnds(t.latest)}
	t.read, t.latest = t.read+int64(n), bytes.Clone(p[:n])
	return n, err
}

// markAt returns the mark of the decoder's position. A decoder reads only when it needs more, so the
// position is in the bytes of the latest read.
func (t *jsonText) markAt(pos int64) text.Mark {
	n := max(pos-t.counted.Pos, 0)
	t.counted = text.Mark{Pos: t.counted.Pos + n, Line: t.counted.Line + lineEnds(t.latest[:n])}
	t.start, t.latest = pos, t.latest[n:]
	return text.Mark{Pos: pos, Line: t.counted.Line}
}

func lineEnds(b []byte) int64 { return int64(bytes.Count(b, []byte{'\n'})) }
