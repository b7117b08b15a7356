package file

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
)

// csvOption returns an option that is an error for other formats than CSV.
func csvOption[T any](name string, set plaintext.Option) dataflow.ReadOption[T] {
	return option[T](name, setCSV(name, set))
}

// laxOption is csvOption for the options of the first release, which other formats accept.
func laxOption[T any](name string, set plaintext.Option) dataflow.ReadOption[T] {
	return option[T](name, setCSV("", set))
}

//go:noinline
func setCSV(name string, set plaintext.Option) func(*config) error {
	return func(cfg *config) error {
		cfg.csvOption = cmp.Or(name, cfg.csvOption)
		return set(&cfg.csv)
	}
}

// Delimiter sets the character between the columns of CSV files. By default a line such as "sep=;"
// above the header sets it, or else the header does: the comma, semicolon, tab or vertical bar that
// separates its names. With [NoHeader] the default is a comma.
func Delimiter[T any](comma rune) dataflow.ReadOption[T] {
	return laxOption[T]("Delimiter", plaintext.WithComma(comma))
}

// Decimal sets the character before the decimals of numbers in CSV files, a point or a comma. The
// other one may then group digits, as spaces and apostrophes may: with a comma, 1.234,5 is 1234.5
// and 1.234 is 1234.
//
// By default a point stands before decimals. An integer may have zeros as decimals, but 12.000 is
// refused, because it may be twelve thousand. With this option it is 12.
//
// Where decimals have a comma, spreadsheets save files with another separator of columns. If the
// header shows such a separator, numbers are read that have one meaning, such as 12,5 and 1.234,5.
// A number such as 1.234 is ambiguous there. It is read with the mark that other numbers of its
// column show within the first MiB of the file. If they show none or both, its line is not a record,
// see [dataflow.OnError]. Of standard input the first 64 KiB count, and of a followed file the
// first such number above the line within 64 KiB.
func Decimal[T any](mark rune) dataflow.ReadOption[T] {
	return laxOption[T]("Decimal", plaintext.WithDecimal(mark))
}

// NoHeader makes the first line of CSV files a record. The columns are assigned to the fields of
// the struct in order.
func NoHeader[T any]() dataflow.ReadOption[T] {
	return laxOption[T]("NoHeader", func(c *plaintext.CSV) error { c.NoHeader = true; return nil })
}

// MultiLine allows line ends within quoted CSV columns. Files are then not cut into splits, because
// the start of a record can only be found from the start of the file. Without this option, a row
// with such a column is not a record, and neither is any of its lines.
func MultiLine[T any]() dataflow.ReadOption[T] {
	return laxOption[T]("MultiLine", func(c *plaintext.CSV) error { c.MultiLine = true; return nil })
}

// Null sets the strings that stand for a missing value in CSV files, such as `\N` or "n/a". A pointer is nil then, a
// sql.Null type is not valid, and a field that is tagged optional is zero. Other strings and types with a text form
// get the string as it is; for other fields the line is not a record.
//
// An empty column is a missing value as well, except in a field of strings: with this option it is the empty string
// there, unless "" is among the texts. A string in quotes is never missing.
func Null[T any](texts ...string) dataflow.ReadOption[T] {
	return csvOption[T]("Null", plaintext.WithNulls(texts))
}

// TimeZone sets the zone of times in CSV files that have no offset; the default is UTC, whatever the zone of the
// machine. A time that the zone skips or repeats when its clocks change is not a record, see [dataflow.OnError].
//
// An abbreviation such as CEST is read with the first of zone and others that uses it at that time. If none does, the
// line is not a record, because abbreviations are not unique. UTC, GMT and offsets such as -03 need no option.
func TimeZone[T any](zone *time.Location, others ...*time.Location) dataflow.ReadOption[T] {
	return csvOption[T]("TimeZone", plaintext.WithZones(zone, others))
}

// LazyQuotes reads a quote that neither begins nor ends a CSV column as a part of it, as in 27" monitor and
// "a 27" monitor". A column that begins with a quote must still end with one.
func LazyQuotes[T any]() dataflow.ReadOption[T] {
	return csvOption[T]("LazyQuotes", plaintext.WithQuotes(plaintext.LazyQuotes))
}

// NoQuotes makes quotes in CSV files ordinary characters, as they often are in files with tabs. A column cannot contain
// the delimiter or a line end then.
func NoQuotes[T any]() dataflow.ReadOption[T] {
	return csvOption[T]("NoQuotes", plaintext.WithQuotes(plaintext.NoQuotes))
}

// Comment skips the lines of CSV files that begin with a prefix, such as "#", above and below the header.
func Comment[T any](prefix string) dataflow.ReadOption[T] {
	return csvOption[T]("Comment", func(c *plaintext.CSV) error {
		if prefix == "" || prefix[0] == '"' || strings.ContainsAny(prefix, "\r\n") {
			return errors.New("the prefix cannot be empty, begin with a quote or contain a line end")
		}
		c.Comment = prefix
		return nil
	})
}

// SkipRepeatedHeaders skips lines that repeat the header of a CSV file, or a line above it, as in files that were
// concatenated. By default repeated headers are not records, see [dataflow.OnError]. A second header with the columns
// in another order always fails the flow.
func SkipRepeatedHeaders[T any]() dataflow.ReadOption[T] {
	return csvOption[T]("SkipRepeatedHeaders", plaintext.WithRepeats(plaintext.SkipRepeats))
}

// KeepRepeatedHeaders reads every line below the header of a CSV file as a record, even if it has the names of the
// columns, such as "word" in a list of words.
func KeepRepeatedHeaders[T any]() dataflow.ReadOption[T] {
	return csvOption[T]("KeepRepeatedHeaders", plaintext.WithRepeats(plaintext.KeepRepeats))
}
