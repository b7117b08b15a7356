package rowformat

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr/builtin"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A Sample is the size of a sample: the maximum number of files, and the approximate number of rows.
type Sample struct {
	Files, Rows int
	// Begin, if not nil, is called for each file, with the function that returns the place of its latest line.
	Begin func(origin func() operator.Origin)
}

// A LineSampler passes a sample of a table's files to a decoder, one file after the other.
type LineSampler func(Lines[connector.Row], Sample) error

var typeSample = Sample{Files: 20, Rows: 100_000}

// The limits of a table.
const (
	maxColumns = 1600
	maxName    = 63 // bytes
)

// maxCell is the number of characters of a cell that an inference keeps.
const maxCell = 60

// A guess has the narrowest types that hold all values of a sample.
type guess struct {
	names  []string
	types  map[string]row.Type
	cells  map[string][2]*connector.Cell // the last two that have changed the type, the later one first
	origin func() operator.Origin        // of the latest line; nil for files that have types
}

func newGuess() *guess {
	return &guess{types: map[string]row.Type{}, cells: map[string][2]*connector.Cell{}}
}

// add notes the type of a column's value, which is Null for a missing one. It reports whether the guess has changed.
func (g *guess) add(name string, t row.Type) bool {
	old, ok := g.types[name]
	if !ok {
		g.names = append(g.names, name)
	}
	t = widerType(old, t)
	g.types[name] = t
	return t != old
}

// noteCell records that a value in the latest line has changed the type of its column.
func (g *guess) noteCell(name string, text []byte) {
	at := g.origin()
	cell := &connector.Cell{Text: fmt.Sprintf("%.*s", maxCell, text), File: at.Place, Line: at.Line}
	g.cells[name] = [2]*connector.Cell{cell, g.cells[name][0]}
}

// sample returns the sample of lines for noteCell.
func (g *guess) sample() Sample {
	s := typeSample
	s.Begin = func(origin func() operator.Origin) { g.origin = origin }
	return s
}

// widerType returns a type that holds the values of two types without a loss.
func widerType(a, b row.Type) row.Type {
	are := func(x, y row.Kind) bool { return a.Kind == x && b.Kind == y || a.Kind == y && b.Kind == x }
	switch {
	case a == b || a.Kind == row.Null || b.Kind == row.Null:
		return cmp.Or(a, b)
	case are(row.Float4, row.Float8):
		return row.Type{Kind: row.Float8}
	case isNumeric(a.Kind) && isNumeric(b.Kind):
		return row.Type{Kind: row.Numeric}
	case are(row.Date, row.Timestamp):
		return row.Type{Kind: row.Timestamp}
	case a.Kind == row.JSONB || b.Kind == row.JSONB || a.Kind == row.Array || b.Kind == row.Array:
		return row.Type{Kind: row.JSONB}
	}
	return row.Type{Kind: row.Text}
}

var asciiWord = regexp.MustCompile(`^\w+$`)

// columns returns the result. A name that is one word is in lower case, so that queries need not quote it.
func (g *guess) columns() (all []connector.Column, err error) {
	if len(g.names) == 0 || len(g.names) > maxColumns {
		return nil, fmt.Errorf("the files have %d columns; declare those that the queries use", len(g.names))
	}
	for _, name := range g.names {
		if len(name) > maxName || !utf8.ValidString(name) || strings.Contains(name, "\x00") {
			return nil, fmt.Errorf("the name %.70q is not text of at most %d bytes in UTF-8; check the option "+
				"encoding, or declare the other columns", name, maxName)
		}
		c := connector.Column{Name: name, Type: cmp.Or(g.types[name], row.Type{Kind: row.Text})}
		isTwin := func(other string) bool { return other != name && strings.EqualFold(other, name) }
		if asciiWord.MatchString(name) && !slices.ContainsFunc(g.names, isTwin) {
			c.Name = strings.ToLower(name)
		}
		if cells := g.cells[name]; g.origin != nil {
			c.Inference = &connector.Inference{Column: c.Name, Type: c.Type, Decisive: cells[0], Earlier: cells[1]}
		}
		all = append(all, c)
	}
	return all, nil
}

// kindOfNumber returns the kind of a number with a decimal point and without groups.
func kindOfNumber(text string) row.Kind {
	if _, err := strconv.ParseInt(text, 10, 64); err == nil {
		return row.Int8
	}
	if _, err := row.Parse(text, row.Type{Kind: row.Numeric}, nil); err == nil {
		return row.Numeric
	}
	return row.Text
}

// isCode reports whether digits begin like a postal code or a telephone number, and unlike a quantity.
func isCode(text string) bool {
	return len(text) > 1 && (text[0] == '+' || text[0] == '0' && text[1] >= '0' && text[1] <= '9')
}

var dateAndTime = regexp.MustCompile(`^(\d{4}[-/]\d\d[-/]\d\d|\d\d?[-/.]\d\d?[-/.]\d{4})` +
	`([T ]\d\d?:\d\d(:\d\d(\.\d+)?)?( ?(Z|UTC|[-+]\d\d(:?\d\d)?))?)?$`)

// formOfTime returns the kind that the text of a time needs.
func formOfTime(text string) row.Kind {
	switch _, clock, ok := strings.Cut(text, ":"); {
	case !ok:
		return row.Date
	case strings.Trim(clock, "0123456789:. ") == "":
		return row.Timestamp
	}
	return row.Timestamptz
}

// kindOfText returns the kind of a text that is a time, or else Text. If the order of day and month is open, the job
// asks for the option date_order; as a text, the column would sort wrongly without a word.
func kindOfText(text string) row.Kind {
	if !dateAndTime.MatchString(text) {
		return row.Text
	}
	for _, order := range []string{"dmy", "mdy"} {
		c := column{zone: time.UTC, dateOrder: order}
		if _, err := c.parse(text, row.Type{Kind: formOfTime(text)}); err == nil {
			return formOfTime(text)
		}
	}
	return row.Text
}

// checkInferred refuses a text of which a kind would drop a part. A declared type asks for that, but a guess does not.
func checkInferred(text string, k row.Kind) error {
	switch {
	case isNumeric(k) && isCode(strings.TrimSpace(text)), k == row.Date && formOfTime(text) != row.Date,
		k == row.Timestamp && formOfTime(text) == row.Timestamptz:
		return fmt.Errorf("%.40q would lose a part as %v", text, k)
	}
	return nil
}

// A lineWatcher is a decoder that passes each line to a function.
type lineWatcher struct {
	lines.Headless
	see func(line []byte)
}

func (w *lineWatcher) Decode(line []byte, _ unsafe.Pointer) (bool, error) {
	w.see(line)
	return true, nil
}

// InferJSON returns the columns of files with an object in each line.
func InferJSON(sample LineSampler) ([]connector.Column, error) {
	g := newGuess()
	w := &lineWatcher{see: func(line []byte) {
		d := json.NewDecoder(bytes.NewReader(line))
		if first, _ := d.Token(); first != json.Delim('{') { // the job reports it
			return
		}
		for d.More() {
			var value json.RawMessage
			key, err := d.Token()
			if err != nil || d.Decode(&value) != nil {
				return
			}
			if name, _ := key.(string); name != "" && g.add(name, row.Type{Kind: kindOfJSON(value)}) {
				g.noteCell(name, textOfJSON(value))
			}
		}
	}}
	codec := lines.Codec{Extension: ".jsonl", NewDecoder: func() lines.Decoder { return w }}
	if err := sample(Lines[row.Row]{codec}, g.sample()); err != nil {
		return nil, err
	}
	if g.names == nil {
		return nil, errors.New("no line is an object with members; write one object in each line")
	}
	return g.columns()
}

// textOfJSON returns a value without the quotes of a string, unless only they tell it from a number or a boolean.
func textOfJSON(value []byte) []byte {
	if value[0] != '"' || json.Valid(value[1:len(value)-1]) {
		return value
	}
	return value[1 : len(value)-1]
}

func kindOfJSON(value []byte) row.Kind {
	switch value[0] {
	case 'n':
		return row.Null
	case 't', 'f':
		return row.Bool
	case '{', '[':
		return row.JSONB
	case '"':
		return kindOfText(string(value[1 : len(value)-1]))
	}
	return kindOfNumber(string(value))
}

// InferParquet returns the columns of Parquet files, given a result of parquet.Format.
func InferParquet(
	base format.File[connector.Row], sample func(format.File[connector.Row], Sample) error,
) ([]connector.Column, error) {
	g, describe := newGuess(), container.Handle(base).Format().Describe
	one := &connector.Table{
		Columns: []connector.Column{{Name: "unread", Type: row.Type{Kind: row.Text}, IsUnused: true}},
	}
	f := container.Handle(Parquet(one, base, false)).Format()
	open := f.Open
	f.Open = func(in *io.SectionReader, at container.Position) (container.Decoder, error) {
		names, types, err := describe(in)
		if err != nil {
			return nil, err
		}
		for i, name := range names {
			element, isArray := strings.CutSuffix(types[i], "[]")
			t := row.Type{Kind: builtin.Kinds[element]}
			if isArray {
				t = t.Array()
			}
			if name != "" {
				g.add(name, t)
			}
		}
		return open(in, at)
	}
	oneRowOfEach := Sample{Files: typeSample.Files, Rows: typeSample.Files}
	if err := sample(format.File[row.Row](container.HandleOf(f)), oneRowOfEach); err != nil {
		return nil, err
	}
	return g.columns()
}
