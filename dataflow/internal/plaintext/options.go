package plaintext

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// CSV describes how an input is divided into columns, and how they are written.
type CSV struct {
	Comma     rune // separates columns; 0 if the header shows it
	Decimal   byte // mark before decimals, or 0; see notation
	NoHeader  bool // the first line is a record
	MultiLine bool // quoted columns may have line ends
	Quotes    Quotes
	Repeats   Repeats
	Comment   string // begins lines that are skipped; empty if there are none
	// Nulls are the strings that stand for a missing value. The first one is written.
	Nulls []string
	// Zones give abbreviations of time zones their meaning. The first one is the zone of times without any.
	Zones          []*time.Location
	EscapeFormulas bool
	// Caller is the package whose options errors recommend.
	Caller Package
}

// A Package is one of the packages that use this one.
type Package byte

// The packages.
const (
	File Package = iota
	Format
)

// String returns the name of the package.
func (p Package) String() string { return [...]string{"file", "format"}[p] }

// Advice has the remedies that differ in more than the name of the package.
type Advice struct {
	NoHeader string // for a first line that is a record
	Encoding string // for text that is not UTF-8
	TooLong  string // for a line above the limit
	NUL      string // for a line with a NUL byte
}

// Advice returns the remedies for the users of the package.
func (p Package) Advice() Advice {
	if p == File {
		return Advice{
			NoHeader: "read with file.NoHeader",
			Encoding: "name the encoding of the file with " + remedy.Say("file.Encoding"),
			TooLong:  "raise the limit with " + remedy.Say("file.MaxLine") + " or check that the file is text",
			NUL:      remedy.Say("file.Decompress(file.Plain) accepts any bytes"),
		}
	}
	return Advice{
		NoHeader: `read with format.Lines(format.CSV[T](), ".csv")`,
		Encoding: "convert the file to UTF-8",
		TooLong:  "check that the file is text",
		NUL:      "convert or repair the file",
	}
}

// An Option changes a [CSV]. Packages file and format give options their names and documents.
type Option = func(*CSV) error

// WithComma sets the separator of columns.
func WithComma(comma rune) Option {
	return func(c *CSV) error { c.Comma = comma; return CheckComma(comma) }
}

// WithDecimal sets the mark before decimals.
func WithDecimal(mark rune) Option {
	return func(c *CSV) error {
		if mark != '.' && mark != ',' {
			return fmt.Errorf("%q is neither a point nor a comma", mark)
		}
		c.Decimal = byte(mark)
		return nil
	}
}

// WithNulls sets the strings that stand for a missing value.
func WithNulls(nulls []string) Option {
	return func(c *CSV) error { c.Nulls = slices.Clone(nulls); return nil }
}

// WithZones sets the time zones.
func WithZones(zone *time.Location, others []*time.Location) Option {
	return func(c *CSV) error { c.Zones = append([]*time.Location{zone}, others...); return CheckZones(c.Zones) }
}

// WithQuotes sets the meaning of quotes.
func WithQuotes(q Quotes) Option { return func(c *CSV) error { c.Quotes = q; return nil } }

// WithRepeats sets the policy for repeated headers.
func WithRepeats(r Repeats) Option { return func(c *CSV) error { c.Repeats = r; return nil } }

// CheckZones returns an error if a zone is nil.
func CheckZones(zones []*time.Location) error {
	if slices.Contains(zones, nil) {
		return errors.New("the zone is nil")
	}
	return nil
}

// CheckNull returns an error if a missing value cannot be written as text between separators. With quotes, it would
// be a string.
func CheckNull(text string, comma rune) error {
	if strings.ContainsAny(text, string(comma)+"\"\r\n") {
		return fmt.Errorf("%q cannot stand for a missing value, because it has a delimiter, quote or line end", text)
	}
	return nil
}
