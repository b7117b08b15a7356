package rowformat

import (
	"encoding/csv"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// InferCSV returns the columns of CSV files. The first lines of one file show the names. With those, the decoder of the
// job reads the sample, whose values show the types.
func InferCSV(t *connector.Table, sample LineSampler) ([]connector.Column, error) {
	options, g := csvInputOptions(t.Options), newGuess()
	top, err := firstLines(sample, options)
	if err != nil {
		return nil, err
	}
	_, hasOption := t.Options.Lookup("header")
	names, err := namesIn(splitLines(top, options), options.NoHeader, hasOption)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		g.add(name, row.Type{})
	}
	codec := lines.Codec{Extension: ".csv", NewCSV: func() *plaintext.CSVDecoder { return g.csvDecoder(options) }}
	if err := sample(Lines[row.Row]{codec}, g.sample()); err != nil {
		return nil, err
	}
	return g.columns()
}

// csvDecoder returns a decoder that adds the values of each row. Setters also see lines that are no rows.
func (g *guess) csvDecoder(options plaintext.CSV) *plaintext.CSVDecoder {
	kinds, all := make([]row.Kind, len(g.names)), make([]plaintext.DynamicColumn, len(g.names))
	texts := make([][]byte, len(g.names))
	for i, name := range g.names {
		all[i].Name, all[i].SetNull = name, func() error { kinds[i] = row.Null; return nil }
		all[i].NewSetter = func(n plaintext.Notation) func(unsafe.Pointer, []byte) error {
			return func(_ unsafe.Pointer, text []byte) error {
				if g.types[name].Kind != row.Text {
					kinds[i], texts[i] = kindOfCell(strings.TrimSpace(view(text)), n), text
				}
				return nil
			}
		}
	}
	d := plaintext.NewDynamicDecoder(reflect.TypeFor[row.Row](), all, func(unsafe.Pointer) {
		for i, name := range g.names {
			if g.add(name, row.Type{Kind: kinds[i]}) {
				g.noteCell(name, texts[i])
			}
		}
	}, options)
	d.IsLineByLine = true
	return d
}

// number matches numbers with either decimal mark. It leaves out texts such as 12E3, 10.100.100.100 and 555 123.
var number = regexp.MustCompile(`^[-\x{2212}]?(\d+([eE][-+]\d+)?|\d*[.,]\d+([eE][-+]?\d+)?|` +
	`\d{1,3}([,'\x{2019}\x{a0}\x{202f}]\d{3})+|\d{1,3}([., '\x{2019}\x{a0}\x{202f}]\d{3})+,\d+|` +
	`\d{1,3}([, '\x{2019}\x{a0}\x{202f}]\d{3})+\.\d+)$`)

// placeholder matches the usual texts for a missing value. They do not make a column of numbers one of texts, whose
// maximum would be wrong without a word. The job asks for the option null instead.
var placeholder = regexp.MustCompile(`^(?i:n/?a|null|none|nan|-?inf(inity)?|[-?.]|\\N|#N/A|#[A-Z/0]+[!?])$`)

// kindOfCell returns the narrowest kind that loses nothing of a value.
func kindOfCell(text string, n plaintext.Notation) row.Kind {
	switch _, isInteger := plaintext.ParseSmallInt([]byte(text)); {
	case isInteger && !isCode(text):
		return row.Int8
	case text == "" || placeholder.MatchString(text):
		return row.Null
	case strings.EqualFold(text, "true") || strings.EqualFold(text, "false"):
		return row.Bool
	case isCode(text) || !number.MatchString(text):
		return kindOfText(text)
	}
	plain, err := n.Number([]byte(text))
	if err != nil { // the job asks for the option decimal, unless other values show the mark
		return row.Numeric
	}
	return kindOfNumber(plain)
}

// firstLines returns the first lines of the first file that has any, without blank lines and comments.
func firstLines(sample LineSampler, o plaintext.CSV) (top []string, err error) {
	const most = 200
	codec := lines.Codec{Extension: ".csv", NewDecoder: func() lines.Decoder {
		isFirst := top == nil
		return &lineWatcher{see: func(text []byte) {
			for line := range strings.SplitSeq(string(text), "\r") {
				isComment := o.Comment != "" && strings.HasPrefix(line, o.Comment)
				if isFirst && len(top) < most && !isComment && strings.Trim(line, " \t,;|") != "" {
					top = append(top, line)
				}
			}
		}}
	}}
	err = sample(Lines[row.Row]{codec}, Sample{Files: typeSample.Files, Rows: typeSample.Files * most})
	return top, err
}

// splitLines returns the rows of some lines. Unless it is known, their delimiter is the one that gives most of them the
// same number of several columns.
func splitLines(top []string, o plaintext.CSV) (best [][]string) {
	if len(top) > 0 && o.Comma == 0 {
		if comma, ok := plaintext.DeclaredComma([]byte(top[0])); ok {
			o.Comma, top = comma, top[1:]
		}
	}
	text := strings.Join(top, "\n")
	if o.Comma != 0 {
		return splitRows(text, o.Comma)
	}
	best, most := splitRows(text, ','), 0
	for _, comma := range "\t;,|" { // in a tie, commas are decimal marks
		rows, counts := splitRows(text, comma), map[int]int{}
		for _, r := range rows {
			counts[len(r)]++
			if n := counts[len(r)]; len(r) > 1 && n > most && (2*n > len(rows) || len(r) == len(rows[0])) {
				best, most = rows, n
			}
		}
	}
	return best
}

// splitRows returns the rows of a text, without spaces around their values.
func splitRows(text string, comma rune) (rows [][]string) {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.FieldsPerRecord, r.LazyQuotes, r.TrimLeadingSpace = comma, -1, true, comma > ' '
	for {
		values, err := r.Read()
		if err != nil {
			return rows
		}
		for i, v := range values {
			values[i] = strings.Trim(v, " \t\u00a0\ufeff\u200b")
		}
		rows = append(rows, values)
	}
}

// widthOf returns the number of a row's values up to the last that is not empty.
func widthOf(values []string) int {
	n := len(values)
	for n > 0 && values[n-1] == "" {
		n--
	}
	return n
}

// headerOf returns the first row that is no title. A title is at most half as wide as most rows.
func headerOf(rows [][]string) []string {
	var widths []int
	for _, r := range rows {
		widths = append(widths, widthOf(r))
	}
	usual := slices.Sorted(slices.Values(widths))[len(widths)/2]
	return rows[slices.IndexFunc(widths, func(n int) bool { return 2*n > usual || n == usual })]
}

// namesIn returns the names of the columns of some rows. IsSure says that the table has the option header.
func namesIn(rows [][]string, hasNoHeader, isSure bool) (names []string, err error) {
	if len(rows) == 0 {
		return nil, errors.New("the files are empty; declare the columns")
	}
	if hasNoHeader {
		for i := range rows[0] {
			names = append(names, fmt.Sprint("column", i+1))
		}
		return names, nil
	}
	for _, name := range headerOf(rows) {
		switch {
		case !isSure && (number.MatchString(name) || dateAndTime.MatchString(name)):
			return nil, fmt.Errorf("the first row has %.40q, so it may be no header; add the option header = false, "+
				"or header = true", name)
		case slices.Contains(names, name):
			return nil, fmt.Errorf("the header has %.70q twice; rename one, or declare the other columns", name)
		case name != "":
			names = append(names, name)
		}
	}
	return names, nil
}
