package format

import (
	"fmt"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// A CSVOption is an option of [CSV] and [CSVFile].
type CSVOption func(*plaintext.CSV) error

// Delimiter sets the character between columns; the default is a comma.
func Delimiter(comma rune) CSVOption {
	return func(c *plaintext.CSV) error {
		if err := plaintext.CheckComma(comma); err != nil {
			return fmt.Errorf("option format.Delimiter: %w", err)
		}
		c.Comma = comma
		return nil
	}
}

// Decimal sets the character before the decimals of numbers, a point or a comma. The other one may
// then group digits. By default a point stands before decimals, and rows with ambiguous numbers are
// refused, such as 1,234 or, for an integer, 12.000.
func Decimal(mark rune) CSVOption {
	return func(c *plaintext.CSV) error {
		if mark != '.' && mark != ',' {
			return fmt.Errorf("option format.Decimal: %q is neither a point nor a comma", mark)
		}
		c.Decimal = byte(mark)
		return nil
	}
}

// Null sets the strings that stand for a missing value, such as `\N` or "n/a". They are read as with file.Null. The
// first one is written for a nil pointer and for a sql.Null type that is not valid; the default is an empty column.
func Null(texts ...string) CSVOption {
	return func(c *plaintext.CSV) error {
		c.Nulls = slices.Clone(texts)
		return nil
	}
}

// TimeZone sets the zone of times that have no offset; the default is UTC. Times are read as with file.TimeZone, and
// written in that zone, as with file.InZone.
func TimeZone(zone *time.Location, others ...*time.Location) CSVOption {
	return func(c *plaintext.CSV) error {
		c.Zones = append([]*time.Location{zone}, others...)
		return wrapOption("TimeZone", plaintext.CheckZones(c.Zones))
	}
}

// LazyQuotes reads a quote that neither begins nor ends a column as a part of it, as in 27" monitor.
func LazyQuotes() CSVOption {
	return func(c *plaintext.CSV) error {
		c.Quotes = plaintext.LazyQuotes
		return nil
	}
}

// NoQuotes makes quotes ordinary characters, as they often are in rows with tabs. A record cannot be encoded then if
// one of its columns needs quotes, for example because it contains the delimiter.
func NoQuotes() CSVOption {
	return func(c *plaintext.CSV) error {
		c.Quotes = plaintext.NoQuotes
		return nil
	}
}

// EscapeFormulas writes an apostrophe before strings that a spreadsheet would run as formulas, as
// file.EscapeFormulas does. Decoding does not remove it.
func EscapeFormulas() CSVOption {
	return func(c *plaintext.CSV) error {
		c.EscapeFormulas = true
		return nil
	}
}

// SkipRepeatedHeaders makes [CSVFile] skip lines that repeat the header, as in files that were concatenated.
func SkipRepeatedHeaders() CSVOption {
	return func(c *plaintext.CSV) error {
		c.Repeats = plaintext.SkipRepeats
		return nil
	}
}

// KeepRepeatedHeaders makes [CSVFile] read every line below the header as a record, even if it has the names of the
// columns.
func KeepRepeatedHeaders() CSVOption {
	return func(c *plaintext.CSV) error {
		c.Repeats = plaintext.KeepRepeats
		return nil
	}
}

// wrapOption adds the name of an option to an error, which may be nil.
func wrapOption(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("option format.%s: %w", name, err)
}
