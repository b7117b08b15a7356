package builtin

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// A scanner reads a time by a template, as leniently as PostgreSQL does.
type scanner struct {
	*Site
	text, template, rest string
	// spare is the number of spaces and separators that the text had since the last field, minus the template's.
	spare int

	year, month, day, hour, minute, second, millis, micros, half int
	sign, zoneHour, zoneMinute                                   int
	hasHalves, isInOffset                                        bool
}

func fromChar(c *Site, a, template value) value {
	s := scanner{Site: c, text: a.S, template: template.S, rest: a.S}
	pieces := c.template(template.S, readableFields)
	for i := 0; i < len(pieces) && s.rest != ""; i++ {
		p := pieces[i]
		if i == 0 || p.field != "" {
			s.skipSpaces()
		}
		if p.field == "" {
			s.skip(p)
			continue
		}
		if i+1 == len(pieces) || widths[pieces[i+1].field] == 0 && !isDigit(pieces[i+1].text[0]) || p.ordinal != "" {
			p.isBare = true // no digit follows, so the field may have any width
		}
		s.read(p)
		s.spare = 0
		s.skipSpaces()
	}
	if s.hasHalves {
		s.check(1 <= s.hour && s.hour <= 12, row.InvalidTimeFormat)
		s.hour = s.hour%12 + 12*s.half
	}
	micros := 1000*int64(s.millis) + int64(s.micros)
	t := row.Civil{
		Year: s.year + int(row.BoolOf(s.year < 0).N), Month: cmp.Or(s.month, 1), Day: cmp.Or(s.day, 1), Hour: s.hour,
		Minute: s.minute, Micros: int64(s.second)*row.Second + micros, Zone: c.Zone,
	}
	if s.sign != 0 {
		t.Zone, t.Offset = nil, int64(s.sign*(60*s.zoneHour+s.zoneMinute))*row.Minute
	}
	v, ok := t.Value(c.Kind)
	s.check(ok || s.year < sharedYears)
	s.check(ok && s.hour < 24 && s.second < 60 && uint64(micros) < row.Second, row.TimeFieldOverflow)
	s.check(uint(s.zoneHour) < 16 && uint(s.zoneMinute) < 60, row.InvalidZoneOffset)
	return v
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isSeparator(s string) bool {
	return s != "" && s[0] < utf8.RuneSelf && !isDigit(s[0]) && !unicode.IsLetter(rune(s[0]))
}

// check throws unless ok is set. With a SQLSTATE, PostgreSQL is known to fail as well.
func (s *scanner) check(ok bool, states ...string) {
	if !ok && s.isInOffset { // of which PostgreSQL reads more forms
		states = nil
	}
	if !ok {
		s.Check(row.WithStates(fmt.Errorf("%.60q is not a valid time for the template %.60q", s.text, s.template),
			states...))
	}
}

func (s *scanner) skipSpaces() {
	rest := strings.TrimLeft(s.rest, " \t\n\r\v\f")
	s.rest, s.spare = rest, s.spare+len(s.rest)-len(rest)
}

// skip passes a character of the template.
func (s *scanner) skip(p piece) {
	isPresent := s.spare <= 0
	if !p.isQuoted && isSeparator(p.text) {
		isPresent = isSeparator(s.rest)
	}
	if isPresent {
		s.rest = drop(row.TextOf(s.rest), 1).S
	} else {
		s.spare--
	}
}

// set sets a part of the time. A template may have it twice, but then the text must agree.
func (s *scanner) set(part *int, n int) {
	s.check(*part == 0 || *part == n, row.InvalidTimeFormat)
	*part = n
}

func (s *scanner) number(width int, isBare bool) (n, digits int) {
	for digits < len(s.rest) && (isBare || digits < width) &&
		(isDigit(s.rest[digits]) || digits == 0 && (s.rest[0] == '-' || s.rest[0] == '+')) {
		digits++
	}
	wide, err := strconv.ParseInt(s.rest[:digits], 10, 32)
	s.check(!errors.Is(err, strconv.ErrRange), row.TimeFieldOverflow)
	s.check(err == nil && (isBare || digits == width), row.InvalidTimeFormat)
	s.rest = s.rest[digits:]
	return int(wide), digits
}

func (s *scanner) read(p piece) {
	s.isInOffset = p.field == "TZH" || p.field == "TZM" || p.field == "OF"
	defer func() { s.isInOffset = false }()
	switch {
	case p.field == "TZH" || p.field == "OF":
		s.readOffset(p)
	case widths[p.field] > 0:
		s.readNumber(p)
	default:
		all, _ := p.words(time.Time{})
		i := slices.IndexFunc(all, func(w string) bool {
			return strings.EqualFold(w, s.rest[:min(len(w), len(s.rest))])
		})
		s.check(i >= 0, row.InvalidTimeFormat)
		s.rest = s.rest[len(all[i]):]
		if len(all) == 12 {
			s.set(&s.month, i+1)
		} else if len(all) == 2 {
			s.half, s.hasHalves = i, true
		}
	}
}

func (s *scanner) readNumber(p piece) {
	n, digits := s.number(widths[p.field], p.isBare)
	s.rest = drop(row.TextOf(s.rest), int64(len(p.ordinal))).S
	switch p.field {
	case "YY":
		s.check(digits != 3)
		if digits < 3 {
			n = 1970 + (n+30)%100
		}
		fallthrough
	case "YYYY":
		s.set(&s.year, n)
	case "MM":
		s.set(&s.month, n)
	case "DD":
		s.set(&s.day, n)
	case "MI":
		s.set(&s.minute, n)
	case "SS":
		s.set(&s.second, n)
	case "MS":
		s.set(&s.millis, n*int(row.Pow10[max(3-digits, 0)]))
	case "US":
		s.set(&s.micros, n*int(row.Pow10[max(6-digits, 0)]))
	case "TZM":
		s.sign, s.zoneMinute = cmp.Or(s.sign, 1), n
	default:
		s.set(&s.hour, n)
		s.hasHalves = s.hasHalves || p.field != "HH24"
	}
}

func (s *scanner) readOffset(p piece) {
	hasSign := strings.IndexAny(s.rest, "+-") == 0
	if hasSign {
		s.rest = s.rest[1:]
	}
	// A separator of the template may have taken the sign.
	s.sign = 1
	if (hasSign || s.spare > 0) && strings.HasSuffix(s.text, "-"+s.rest) {
		s.sign = -1
	}
	s.zoneHour, _ = s.number(2, p.isBare)
	if p.field == "OF" && strings.HasPrefix(s.rest, ":") {
		s.rest = s.rest[1:]
		s.zoneMinute, _ = s.number(2, p.isBare)
	}
}
