package connector

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Options are the options of a table. The methods record mistakes and return defaults; see [Options.Err].
type Options struct {
	// At is the position of the table.
	At   fault.Pos
	List []Option

	asked []string
	err   error
}

// An Option is an element of a WITH clause.
type Option struct {
	Name, Value string
	At          fault.Pos
}

func (o *Options) find(name string) (Option, bool) {
	if i := slices.IndexFunc(o.List, func(x Option) bool { return x.Name == name }); i >= 0 {
		return o.List[i], true
	}
	return Option{At: o.At}, false
}

// Lookup returns an option, and whether the table has it.
func (o *Options) Lookup(name string) (value string, ok bool) {
	o.asked = append(o.asked, name)
	x, ok := o.find(name)
	return x.Value, ok
}

// Text returns an option, or "" if the table has none.
func (o *Options) Text(name string) string {
	value, _ := o.Lookup(name)
	return value
}

// Required returns an option that the table must have.
func (o *Options) Required(name, example string) string {
	value := o.Text(name)
	if value == "" {
		o.Fail(name, "it is missing; add one such as %s = '%s'", name, example)
	}
	return value
}

// Bool returns an option that is a boolean.
func (o *Options) Bool(name string, otherwise bool) bool {
	value, ok := o.Lookup(name)
	if !ok {
		return otherwise
	}
	v, err := row.Parse(value, row.Type{Kind: row.Bool}, time.UTC)
	if err != nil {
		o.Fail(name, "%q is neither true nor false", value)
	}
	return v.IsTrue()
}

// Count returns an option that is a positive integer, or 0 if the table has none.
func (o *Options) Count(name string) int {
	value, ok := o.Lookup(name)
	v, _ := row.Parse(value, row.Type{Kind: row.Int4}, time.UTC)
	if ok && v.N < 1 {
		o.Fail(name, "%q is no integer from 1 to %d", value, math.MaxInt32)
	}
	return int(v.N)
}

// OneOf returns an option in lower case, which must be one of some values. It returns "" if there is none.
func (o *Options) OneOf(name string, values ...string) string {
	value, ok := o.Lookup(name)
	if ok && !slices.Contains(values, strings.ToLower(value)) {
		o.Fail(name, "%q is unknown; use one of: %s", value, strings.Join(values, ", "))
		return ""
	}
	return strings.ToLower(value)
}

// Duration returns an option that is an interval, and whether the table has it.
func (o *Options) Duration(name string) (d time.Duration, ok bool) {
	value, ok := o.Lookup(name)
	if !ok {
		return 0, false
	}
	v, err := row.Parse(value, row.Type{Kind: row.Interval}, time.UTC)
	months, days, micros := v.Interval()
	nanos := float64(days)*float64(24*time.Hour) + float64(micros)*1e3
	if err != nil || months != 0 || nanos < 0 || nanos > math.MaxInt64/4 {
		o.Fail(name, "%q is no duration; write one such as '500 ms', '5 s' or '2 days'", value)
		return 0, false
	}
	return time.Duration(days)*24*time.Hour + time.Duration(micros)*time.Microsecond, true
}

// Fail records a mistake in an option, and returns the first mistake. The message does not show the line of the script,
// which may have a password.
func (o *Options) Fail(name, format string, args ...any) error {
	if o.err == nil {
		x, _ := o.find(name)
		o.err = &fault.Error{
			At: x.At, Err: fmt.Errorf("option %s: %w", name, fmt.Errorf(format, args...)), IsSecret: true,
		}
	}
	return o.err
}

// Err returns the first mistake, or nil.
func (o *Options) Err() error { return o.err }

// Unasked is like Err, but an unread option is an error, too.
func (o *Options) Unasked() error {
	for _, x := range o.List {
		if !slices.Contains(o.asked, x.Name) {
			slices.Sort(o.asked)
			return o.Fail(x.Name, "the table has no such option; use one of: %s",
				strings.Join(slices.Compact(o.asked), ", "))
		}
	}
	return o.err
}
