// Package rowformat (engine only; do not import) encodes and decodes the rows of tables, for connectors. Its functions
// read the options that belong to their format, and record mistakes there. Like package connector, it may change
// between releases.
package rowformat

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/dynamic"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A column parses the values of a table's column.
type column struct {
	connector.Column
	zone  *time.Location
	isKey bool // it is in the declared key
	// timeUnit and dateOrder are the options time_unit and date_order.
	timeUnit, dateOrder string
	// isInferred is the option inferred: the type is a guess from a sample.
	isInferred bool
}

func columnsOf(t *connector.Table) (all []column) {
	for i, c := range t.Columns {
		isKey := slices.Contains(t.Key, i) && !t.IsKeyDerived
		if isKey {
			c.NotNull, c.IsUnused = true, false
		}
		all = append(all, column{Column: c, zone: t.Zone, isKey: isKey})
	}
	return all
}

// textColumnsOf is columnsOf for input without types.
func textColumnsOf(t *connector.Table) []column {
	all := columnsOf(t)
	for i := range all {
		all[i].timeUnit = t.Options.OneOf("time_unit", "s", "ms", "us", "ns")
		all[i].dateOrder = t.Options.OneOf("date_order", "dmy", "mdy")
		all[i].isInferred = t.Options.Bool("inferred", false)
	}
	return all
}

func namesOf(t *connector.Table) (names []string) {
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return names
}

// KeyTable returns a table with the columns of t's key.
func KeyTable(t *connector.Table) *connector.Table {
	key := &connector.Table{Name: t.Name, Options: t.Options, Zone: t.Zone, IsKeyDerived: t.IsKeyDerived}
	for i, at := range t.Key {
		key.Columns, key.Key = append(key.Columns, t.Columns[at]), append(key.Key, i)
	}
	return key
}

// KeyedBy returns a copy of t whose key is the columns that an option lists, or else t's key.
func KeyedBy(t *connector.Table, option string) *connector.Table {
	keyed := *t
	if t.Options.Text(option) != "" {
		keyed.Key = nil
	}
	for name := range strings.FieldsFuncSeq(t.Options.Text(option), func(r rune) bool { return r == ',' }) {
		if i := dynamic.Index(namesOf(t), strings.TrimSpace(name)); i >= 0 {
			keyed.Key = append(keyed.Key, i)
		} else {
			t.Options.Fail(option, "the table has no column %q; use some of %q", name, namesOf(t))
		}
	}
	return &keyed
}

// view returns bytes as a string without a copy. A value that is parsed from it must be appended to a row before the
// bytes change.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// blame names the column in an error, which may quote its value.
func (c *column) blame(err error) error {
	if c.Inference != nil {
		return operator.Errorf("column %q: %s; %w, so declare the columns that plan -expand shows, with a wider type "+
			"for this one", c.Name, operator.Private(err.Error()), c.Inference.Explain())
	}
	if c.isInferred {
		return operator.Errorf("column %q: %s; its type was inferred from other rows, so declare the columns that "+
			"plan -expand shows, with a wider type for this one", c.Name, operator.Private(err.Error()))
	}
	return operator.Errorf("column %q: %s", c.Name, operator.Private(err.Error()))
}

// checkNull returns an error unless the column may be NULL.
func (c *column) checkNull() error {
	switch {
	case !c.NotNull:
		return nil
	case c.IsEventTime:
		return fmt.Errorf("column %q has no value, but is the table's event_time, which each row needs", c.Name)
	case c.isKey:
		return fmt.Errorf("column %q has no value, but is in the PRIMARY KEY", c.Name)
	}
	return fmt.Errorf("column %q has no value, but is NOT NULL", c.Name)
}

// parse parses a value of the column, or an element of one.
func (c *column) parse(text string, t row.Type) (row.Value, error) {
	if c.isInferred {
		if err := checkInferred(text, t.Kind); err != nil {
			return row.Value{}, err
		}
	}
	if isISO := len(text) >= 10 && text[4] == '-' && text[7] == '-'; t.Kind.IsTime() && !isISO {
		return c.parseTime(strings.TrimSpace(text), t)
	} else if t.Kind.IsTime() && len(text) == len("2006-01-02 15:04") && text[13] == ':' {
		text += ":00" // which is parsed much faster
	}
	return row.Parse(text, t, c.zone)
}

var dayOrMonth = regexp.MustCompile(`^(?:[A-Za-z]+,? +)?(\d\d?)([-/. ]) *(\d\d?)[-/., ] *(\d{3,})(.*)$`)

// parseTime adds numbers since 1970 to the forms of PostgreSQL, and does not assume that a month comes before its day.
func (c *column) parseTime(text string, t row.Type) (row.Value, error) {
	if isNumber(text) && t.Kind != row.Date {
		return c.parseEpoch(text, t)
	}
	switch m := dayOrMonth.FindStringSubmatch(text); {
	case m == nil:
	case c.dateOrder == "mdy":
		text = fmt.Sprintf("%s-%02s-%02s%s", m[4], m[1], m[3], m[5])
	case c.dateOrder == "dmy" || m[2] == ".":
		text = fmt.Sprintf("%s-%02s-%02s%s", m[4], m[3], m[1], m[5])
	default:
		return row.Value{}, fmt.Errorf("%.40q may begin with the day or the month; set date_order = 'dmy' or 'mdy'",
			text)
	}
	return row.Parse(text, t, c.zone)
}

func isNumber(text string) bool {
	return text != "" && strings.Trim(strings.TrimPrefix(text, "-"), ".0123456789") == "" &&
		strings.Count(text, ".") < 2
}

// exponents has the powers of ten that make microseconds of each unit.
var exponents = map[string]int{"s": 6, "ms": 3, "us": 0, "ns": -3}

func (c *column) parseEpoch(text string, t row.Type) (row.Value, error) {
	exponent, ok := exponents[c.timeUnit]
	if !ok {
		return row.Value{}, fmt.Errorf("%.40s is a number; if it is a time since 1970, set time_unit = 's', 'ms', "+
			"'us' or 'ns'", text)
	}
	v, err := row.Parse(text, row.Type{Kind: row.Numeric}, nil)
	if err != nil {
		return v, err
	}
	v = row.Round(v, exponent)
	micros := v.N / 1000
	if exponent >= 0 && v.S == "" {
		micros, ok = row.Mul(v.N, row.Pow10[exponent-int(v.Scale)])
	}
	if !ok || v.S != "" || !t.Kind.HoldsTime(micros) {
		return v, errors.New("the time is out of range; check the option time_unit")
	}
	return row.Fit(row.Value{Kind: t.Kind, N: micros}, t)
}
