package row

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Lengths of time in microseconds, and the timestamp from which PostgreSQL counts.
const (
	Second   = 1_000_000
	Minute   = 60 * Second
	Hour     = 60 * Minute
	Day      = 24 * Hour
	Year2000 = 10957 * Day
)

// The ranges of times, in days since 1970. Timestamps end 30 years before PostgreSQL's, which count from 2000.
const (
	firstDay      = -2440588   // 4714-11-24 BC
	endTimestamps = 106751982  // 294247-01-01
	endDates      = 2145042906 // 5874898-01-01
)

// ClockRemedy names the ways to read the clock.
const ClockRemedy = "use now() or current_date, which have the time of each commit"

// HoldsTime reports whether n is a finite value of a kind of times.
func (k Kind) HoldsTime(n int64) bool {
	if k == Date {
		return firstDay <= n && n < endDates
	}
	return firstDay*Day <= n && n < endTimestamps*Day
}

// InfinityOf returns the infinite time or interval with a sign.
func InfinityOf(k Kind, sign int) Value {
	n := int64(math.MaxInt64)
	if sign < 0 {
		n = math.MinInt64
	}
	if k == Interval {
		return IntervalOf(int32(n>>32), int32(n>>32), n)
	}
	return Value{Kind: k, N: n}
}

// Infinity returns the sign of an infinite time or interval, and 0 for a finite one.
func (v Value) Infinity() int {
	if v.N != math.MaxInt64 && v.N != math.MinInt64 {
		return 0
	}
	if sign := cmp.Compare(v.N, 0); v == InfinityOf(v.Kind, sign) {
		return sign
	}
	return 0
}

// Time returns a finite timestamptz in a zone, or a finite date or timestamp in UTC.
func (v Value) Time(zone *time.Location) time.Time {
	switch {
	case v.Kind == Date:
		return time.Unix(v.N*(Day/Second), 0).UTC()
	case v.Kind == Timestamp || zone == nil:
		zone = time.UTC
	}
	return time.UnixMicro(v.N).In(zone)
}

// Days returns the days from 1970 to a date, and whether it exists. The year 0 is 1 BC.
func Days(year, month, day int) (int64, bool) {
	t := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
	y, m, d := t.Date()
	return t.Unix() / (Day / Second), y == year && int(m) == month && d == day
}

// A Civil is a time as it is written.
type Civil struct {
	Year, Month, Day, Hour, Minute int
	Micros                         int64          // within the minute
	Zone                           *time.Location // if it is nil, Offset applies
	Offset                         int64          // microseconds ahead of UTC
}

// Value returns c as a date, a timestamp or a timestamptz, and whether its fields are in their ranges.
func (c Civil) Value(k Kind) (Value, bool) {
	days, ok := Days(c.Year, c.Month, c.Day)
	clock := int64(c.Hour)*Hour + int64(c.Minute)*Minute + c.Micros
	ok = ok && uint(c.Hour) <= 24 && uint(c.Minute) < 60 && uint64(c.Micros) <= 61*Second && clock <= Day
	n := days
	if k != Date {
		n, ok = days*Day+clock, ok && firstDay-1 <= days && days <= endTimestamps
	}
	if k == Timestamptz {
		n = Instant(n, c.Zone) - c.Offset
	}
	return Value{Kind: k, N: n}, ok && k.HoldsTime(n)
}

// atoi returns the number of up to nine digits, 0 for none, and -1 for anything else.
func atoi(s string) (n int) {
	for i := range len(s) {
		if !isDigit(s[i]) || i == 9 {
			return -1
		}
		n = n*10 + int(s[i]-'0')
	}
	return n
}

// cutFraction reads a point and digits, if s begins so, as a fraction of a second.
func cutFraction(s string) (micros int64, rest string) {
	if !strings.HasPrefix(s, ".") {
		return 0, s
	}
	n := 1
	for ; n < len(s) && isDigit(s[n]); n++ {
		micros = micros*10 + int64(s[n]-'0')
	}
	if n <= 7 {
		return micros * Pow10[7-n], s[n:]
	}
	f, _ := strconv.ParseFloat(s[:n], 64)
	return int64(math.RoundToEven(f * Second)), s[n:]
}

// A DateOrder is the order of the numbers in a date such as 03/04/2026, as in PostgreSQL's setting DateStyle.
type DateOrder string

// The orders. A date that begins with its year, or has the name of its month, is the same in all.
const (
	MDY DateOrder = ""
	DMY DateOrder = "DMY"
	YMD DateOrder = "YMD"
)

func parseTime(s string, k Kind, zone *time.Location, order DateOrder) (Value, error) {
	if v, ok := ParseISO(s, k, zone); ok {
		return v, nil
	}
	lower := strings.ToLower(s)
	if sign, word := cutSign(lower); word == "infinity" {
		return InfinityOf(k, int(sign)), nil
	}
	if lower == "epoch" {
		return Value{Kind: k}, nil
	}
	if word := clockWord.FindString(lower); word != "" {
		return Value{}, Unsupported("the time '" + word + "' is not supported; " + ClockRemedy)
	}
	c := Civil{Zone: zone}
	if err := c.read(s, order); err != nil {
		return Value{}, err
	}
	v, ok := c.Value(k)
	if !ok {
		return Value{}, errRange
	}
	return v, nil
}

// ReadOffset sets the offset if s is one, such as Z, -08, +0530 or +05:30.
func (c *Civil) ReadOffset(s string) bool {
	if s == "Z" {
		s = "+0"
	}
	sign, digits := cutSign(s)
	hours, rest, hasColon := strings.Cut(digits, ":")
	minutes, seconds, _ := strings.Cut(rest, ":")
	if n := len(hours) - 2; !hasColon && n > 0 {
		hours, minutes = hours[:n], hours[n:]
	}
	h, m, sec := atoi(hours), atoi(minutes), atoi(seconds)
	if digits == s || hours == "" || uint(h) > 15 || uint(m) > 59 || uint(sec) > 59 {
		return false
	}
	c.Zone, c.Offset = nil, sign*int64(h*3600+m*60+sec)*Second
	return true
}

var (
	clockWord = regexp.MustCompile(`\b(now|today|tomorrow|yesterday)\b`)
	weekday   = regexp.MustCompile(`(?i)^(sun|mon|tues?|wed(nes)?|thu(rs)?|fri|sat(ur)?)(day)?,? +`)
	timeOfDay = regexp.MustCompile(`(?i)[ t](?:(\d\d?):(\d\d?)(?::(\d\d?)(\.\d*)?)?|` + // 1:02:03.5
		`(\d\d)(\d\d)(\d\d)(\.\d+)?)(?: *([ap])m\b)?(\D|$)`)
	dateForms = []struct {
		*regexp.Regexp
		year, month, day int
	}{
		{regexp.MustCompile(`^(\d{3,9})[-/. ](\d\d?|[A-Za-z]+)[-/. ](\d\d?)( |$)`), 1, 2, 3},
		{regexp.MustCompile(`^(\d{4})(\d\d)(\d\d)( |$)`), 1, 2, 3},
		{regexp.MustCompile(`^(\d\d?|[A-Za-z]+)(?:[-/.]| +)(\d\d?)(?:[-/.]|,? +)(\d{3,9}),?( |$)`), 3, 1, 2},
		{regexp.MustCompile(`^(\d\d?)[-/ ]([A-Za-z]+)[-/ ](\d{3,9}),?( |$)`), 3, 2, 1},
	}
)

// read takes out the time of day, and then reads the date, the era and the zone.
func (c *Civil) read(s string, order DateOrder) error {
	s = s[len(weekday.FindString(s)):]
	if m := timeOfDay.FindStringSubmatch(s); m != nil {
		fraction, _ := cutFraction(m[4] + m[8])
		seconds := int64(atoi(m[3] + m[7]))
		c.Hour, c.Minute, c.Micros = atoi(m[1]+m[5]), atoi(m[2]+m[6]), seconds*Second+fraction
		if seconds > 60 || m[9] != "" && c.Hour > 12 {
			return errRange
		}
		if m[9] != "" {
			c.Hour = c.Hour%12 + 12*strings.Index("ap", strings.ToLower(m[9]))
		}
		s = strings.Replace(s, m[0], " "+m[10], 1)
	}
	for _, form := range dateForms {
		if m := form.FindStringSubmatch(s); m != nil {
			if c.Year, c.Month, c.Day = atoi(m[form.year]), monthOf(m[form.month]), atoi(m[form.day]); c.Year == 0 {
				return errRange
			}
			if form.month == 1 && isDigit(m[1][0]) {
				switch order {
				case DMY:
					c.Month, c.Day = c.Day, c.Month
				case YMD:
					return errRange
				}
			}
			return c.readSuffixes(s[len(m[0]):])
		}
	}
	return errSyntax
}

func monthOf(s string) int {
	for m := time.January; m <= time.December; m++ {
		if strings.EqualFold(s, m.String()) || strings.EqualFold(s, m.String()[:3]) {
			return int(m)
		}
	}
	return atoi(s)
}

func (c *Civil) readSuffixes(s string) (err error) {
	hasEra, hasZone := false, false
	for word := range strings.FieldsSeq(s) {
		switch {
		case !hasEra && strings.EqualFold(word, "bc"):
			c.Year, hasEra = 1-c.Year, true
		case !hasEra && strings.EqualFold(word, "ad"):
			hasEra = true
		case !hasZone && c.ReadOffset(word):
			hasZone = true
		case !hasZone && word[0] >= 'A':
			hasZone = true
			c.Zone, err = ZoneIn(word, c.Zone)
		default:
			return errSyntax
		}
	}
	return err
}

// AppendPadded appends a number that is not negative, with zeros in front up to a width.
func AppendPadded(b []byte, n int64, width int) []byte {
	for ; width > 1 && n < Pow10[width-1]; width-- {
		b = append(b, '0')
	}
	return strconv.AppendInt(b, n, 10)
}

func appendClock(b []byte, micros uint64) []byte {
	b = AppendPadded(b, int64(micros/Hour), 2)
	b = AppendPadded(append(b, ':'), int64(micros/Minute%60), 2)
	b = AppendPadded(append(b, ':'), int64(micros/Second%60), 2)
	if micros%Second != 0 {
		for b = AppendPadded(append(b, '.'), int64(micros%Second), 6); b[len(b)-1] == '0'; {
			b = b[:len(b)-1]
		}
	}
	return b
}

var infinities = [...]string{"-infinity", "", "infinity"}

// appendTime appends a time in the style of JSON if the separator is 'T', and of SQL otherwise.
func appendTime(b []byte, v Value, zone *time.Location, separator byte) []byte {
	if sign := v.Infinity(); sign != 0 {
		return append(b, infinities[1+sign]...)
	}
	t := v.Time(zone)
	year, month, day := t.Date()
	_, offset := t.Zone()
	b = AppendPadded(b, int64(max(year, 1-year)), 4)
	b = AppendPadded(append(b, '-'), int64(month), 2)
	b = AppendPadded(append(b, '-'), int64(day), 2)
	if v.Kind != Date {
		b = appendClock(append(b, separator), uint64(((v.N+int64(offset)*Second)%Day+Day)%Day))
	}
	if v.Kind == Timestamptz {
		b = appendClock(append(b, "-++"[1+cmp.Compare(offset, 0)]), uint64(max(offset, -offset))*Second)
		if offset%3600 == 0 && separator != 'T' {
			b = b[:len(b)-len(":00:00")]
		} else if offset%60 == 0 {
			b = b[:len(b)-len(":00")]
		}
	}
	if year <= 0 {
		b = append(b, " BC"...)
	}
	return b
}
