package file

import (
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

func newCSV(record reflect.Type, columns []plaintext.Column) func(*config) decoder {
	return func(cfg *config) decoder { return plaintext.NewCSVDecoder(record, columns, cfg.csv) }
}

// csvOf returns the decoder of CSV that d is or wraps, or nil.
func csvOf(d decoder) *plaintext.CSVDecoder {
	if r, ok := d.(*recoder); ok {
		d = r.decoder
	}
	csv, _ := d.(*plaintext.CSVDecoder)
	return csv
}

// endsFor returns the line ends with which a scanner begins a text for d.
func endsFor(d decoder) text.Ends {
	if csvOf(d) != nil {
		return text.Undecided
	}
	return text.Feeds
}

// quoteFinder returns the function with which a scanner finds line ends within quotes. It is nil if counting the
// quotes is enough.
func (c *config) quoteFinder(d decoder) func(line []byte, wasOpen bool) bool {
	if csv := csvOf(d); csv != nil && (c.csv.Quotes != plaintext.StrictQuotes || c.csv.Comment != "") {
		return csv.EndsInQuotes
	}
	return nil
}

// A csvEncoder encodes structs as lines of CSV.
type csvEncoder struct{ rows *plaintext.CSVEncoder }

func newCSVEncoder(columns []plaintext.Column) func(*sinkConfig) encoder {
	return func(cfg *sinkConfig) encoder { return csvEncoder{plaintext.NewCSVEncoder(columns, cfg.csv)} }
}

func (e csvEncoder) appendHeader(b []byte) []byte { return append(e.rows.AppendHeader(b), '\n') }

func (e csvEncoder) append(b []byte, v any) ([]byte, error) {
	line, err := e.rows.Append(b, v)
	if err != nil {
		return b, err
	}
	return append(line, '\n'), nil
}
