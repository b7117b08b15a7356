package plaintext

import (
	"bytes"
	"regexp"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// layouts are tried for fields without a layout tag. Each layout has one meaning: with dots, the
// day always comes before the month.
var layouts = []string{
	time.RFC3339, "2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02",
	"2006-01-02 15:04", "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04:05Z0700",
	"2006/1/2", "2006/1/2 15:04", "2006/1/2 15:04:05",
	"2.1.2006", "2.1.2006 15:04", "2.1.2006 15:04:05",
	"2 Jan 2006", "2 Jan 2006 15:04", "2 Jan 2006 15:04:05", "2-Jan-2006", "Jan 2, 2006",
	"2006-01-02 15:04:05Z07", "2006-01-02 15:04:05Z0700", "2006-01-02 15:04:05Z07:00:00",
	"2006-01-02T15:04:05Z07", "2006-01-02T15:04Z07:00",
	"2006-01-02 15:04:05 Z07:00", "2006-01-02 15:04:05 Z0700", "2006-01-02 15:04:05 MST",
	"2006-01-02 15:04:05 -0700 MST", time.RFC1123Z, time.RFC1123,
}

var defaultLayouts = withTwins(layouts...)

// dayOrMonth matches dates that begin with either a day or a month.
var dayOrMonth = regexp.MustCompile(`^\d{1,2}([/-])\d{1,2}[/-](\d{4}|\d{2})\b`)

// sinceEpoch matches numbers that may be recent times since 1970.
var sinceEpoch = regexp.MustCompile(`^(\d{9,19})([.,]\d+)?$`)

// serialDate matches numbers that may be days since 1900, as spreadsheets keep dates.
var serialDate = regexp.MustCompile(`^[1-6]\d{4}([.,]\d+)?$`)

// A timeParser parses the times of a column. Neighbouring records often have the same time, so it
// parses equal text once. It tries the layout of the previous time first, because a file usually
// has one layout.
type timeParser struct {
	notation notation
	tag      string // the layout of the field, if it has one
	layouts  []layout
	best     int         // index of the previous time's layout
	fixed    fixedLayout // of that layout
}

// newTimeSetter returns a function that parses times.
func newTimeSetter(l layout, n notation) setFunc {
	if l.unit != 0 {
		return newUnixSetter(l, n)
	}
	parser := &timeParser{notation: n, tag: l.text, layouts: defaultLayouts}
	if l.text != "" {
		parser.layouts = l.alternatives()
	}
	parser.fixed = newFixedLayout(parser.layouts[0].text)

	var last []byte
	var at time.Time
	return func(p unsafe.Pointer, b []byte) error {
		if len(last) == 0 || !bytes.Equal(last, b) {
			t, err := parser.parse(b)
			if err != nil {
				return err
			}
			at, last = t, append(last[:0], b...)
		}
		*(*time.Time)(p) = at
		return nil
	}
}

func (p *timeParser) parse(b []byte) (time.Time, error) {
	t, ok := p.fixed.parse(b)
	if ok && len(p.notation.zones) == 0 {
		return t, nil
	}
	if !ok {
		t, ok = p.tryLayouts(string(b))
	}
	if !ok {
		t, ok = p.tryLayouts(string(trimSpace(b)))
	}
	if !ok {
		return t, timeError(b, p.tag)
	}

	t, err := p.notation.locate(t, &p.layouts[p.best])
	if err != nil {
		return t, operator.Errorf("%q %w", operator.Private(b), err)
	}
	if _, offset := t.Zone(); offset%60 != 0 && p.layouts[p.best].hasClock {
		t = t.UTC() // JSON would drop the seconds of the offset, and so move the instant
	}
	return t, nil
}

// tryLayouts parses a time in UTC, and makes its layout the best one.
func (p *timeParser) tryLayouts(text string) (time.Time, bool) {
	for i := range p.layouts {
		n := (p.best + i) % len(p.layouts)
		// time.Parse would look up abbreviations in the zone of the machine.
		if t, err := time.ParseInLocation(p.layouts[n].text, text, time.UTC); err == nil {
			if n != p.best {
				p.best, p.fixed = n, newFixedLayout(p.layouts[n].text)
			}
			return t, true
		}
	}
	return time.Time{}, false
}

func timeError(b []byte, layout string) error {
	text := trimSpace(b)
	if len(text) == 0 {
		return emptyError("a time")
	}
	if serialDate.Match(text) {
		return operator.Errorf("%q is not a time; if it is a spreadsheet's number of a day, save the column as a date "+
			"there; otherwise give the field a layout tag that fits it", operator.Private(b))
	}
	if layout != "" {
		other := timeParser{layouts: defaultLayouts}
		if _, ok := other.tryLayouts(string(text)); ok {
			return operator.Errorf("%q is not a time of the layout %q; without a layout tag, the field reads it as %q",
				operator.Private(b), layout, other.layouts[other.best].text)
		}
		return notValue{operator.Errorf("%q is not a time of the layout %q", operator.Private(b), layout)}
	}

	if m := dayOrMonth.FindSubmatch(text); m != nil {
		mark, year := string(m[1]), "2006"[4-len(m[2]):]
		return operator.Errorf("%q may begin with the day or the month; give the field a layout tag such as %q or %q",
			operator.Private(b), "02"+mark+"01"+mark+year, "01"+mark+"02"+mark+year)
	}
	if m := sinceEpoch.FindSubmatch(text); m != nil {
		unit := []string{"unix", "unixmilli", "unixmicro", "unixnano"}[(len(m[1])-9)/3]
		return operator.Errorf("%q is a number; if it is a time since 1970, tag the field layout:%q or with another "+
			"unit; otherwise give it a layout such as \"20060102150405\"", operator.Private(b), unit)
	}
	return notValue{operator.Errorf("%q is not a time such as %s; give the field a layout tag", operator.Private(b),
		layouts[0])}
}
