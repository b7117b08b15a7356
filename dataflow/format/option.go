package format

import (
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// A CSVOption is an option of [CSV] and [CSVFile].
type CSVOption func(*plaintext.CSV) error

// Delimiter sets the character between columns; the default is a comma.
func Delimiter(comma rune) CSVOption {
	return named("Delimiter", plaintext.WithComma(comma))
}

// Decimal sets the character before the decimals of numbers, a point or a comma. The other one may
// then group digits. By default a point stands before decimals, and rows with ambiguous numbers are
// refused, such as 1,234 or, for an integer, 12.000.
func Decimal(mark rune) CSVOption {
	return named("Decimal", plaintext.WithDecimal(mark))
}

// Null sets the strings that stand for a missing value, such as `\N` or "n/a". They are read as with file.Null. The
// first one is written for a nil pointer and for a sql.Null type that is not valid; the default is an empty column.
func Null(texts ...string) CSVOption { return plaintext.WithNulls(texts) }

// TimeZone sets the zone of times that have no offset; the default is UTC. Times are read as with file.TimeZone, and
// written in that zone, as with file.InZone.
func TimeZone(zone *time.Location, others ...*time.Location) CSVOption {
	return named("TimeZone", plaintext.WithZones(zone, others))
}

// LazyQuotes reads a quote that neither begins nor ends a column as a part of it, as in 27" monitor.
func LazyQuotes() CSVOption { return plaintext.WithQuotes(plaintext.LazyQuotes) }

// NoQuotes makes quotes ordinary characters, as they often are in rows with tabs. A record cannot be encoded then if
// one of its columns needs quotes, for example because it contains the delimiter.
func NoQuotes() CSVOption { return plaintext.WithQuotes(plaintext.NoQuotes) }

// EscapeFormulas writes an apostrophe before strings that a spreadsheet would run as formulas, as
// file.EscapeFormulas does. Decoding does not remove it.
func EscapeFormulas() CSVOption {
	return func(c *plaintext.CSV) error {
		c.EscapeFormulas = true
		return nil
	}
}

// SkipRepeatedHeaders makes [CSVFile] skip lines that repeat the header, as in files that were concatenated.
func SkipRepeatedHeaders() CSVOption { return plaintext.WithRepeats(plaintext.SkipRepeats) }

// KeepRepeatedHeaders makes [CSVFile] read every line below the header as a record, even if it has the names of the
// columns.
func KeepRepeatedHeaders() CSVOption { return plaintext.WithRepeats(plaintext.KeepRepeats) }

// named returns an option whose errors have its name.
func named(name string, set plaintext.Option) CSVOption {
	return func(c *plaintext.CSV) error { return wrapOption(name, set(c)) }
}

// wrapOption adds the name of an option to an error, which may be nil.
func wrapOption(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("option format.%s: %w", name, err)
}
