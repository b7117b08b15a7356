package row

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
)

// A Unit is a unit of time. One of its lengths is set.
type Unit struct {
	Name                 string
	Months, Days, Micros int64
}

var units = func() map[string]Unit {
	all := map[string]Unit{}
	for names, u := range map[string]Unit{
		"microsecond microseconds us usec usecs usecond useconds": {Micros: 1},
		"millisecond milliseconds ms msec msecs msecond mseconds": {Micros: 1000},

		"second seconds s sec secs":                 {Micros: Second},
		"minute minutes m min mins":                 {Micros: Minute},
		"hour hours h hr hrs":                       {Micros: Hour},
		"day days d":                                {Days: 1},
		"week weeks w":                              {Days: 7},
		"month months mon mons":                     {Months: 1},
		"quarter qtr":                               {Months: 3},
		"year years y yr yrs":                       {Months: 12},
		"decade decades dec decs":                   {Months: 120},
		"century centuries c cent":                  {Months: 1200},
		"millennium millenniums millennia mil mils": {Months: 12000},
	} {
		for name := range strings.FieldsSeq(names) {
			u.Name = cmp.Or(u.Name, name)
			all[name] = u
		}
	}
	return all
}()

// UnitOf returns the unit with a name or an abbreviation, or the zero value.
func UnitOf(name string) Unit { return units[strings.ToLower(name)] }

// Span returns the length of an interval, with 30 days for a month, as days and less than a day of the same sign.
func (v Value) Span() (days, micros int64) {
	m, d, micros := v.Interval()
	days, micros = int64(m)*30+int64(d)+micros/Day, micros%Day
	if sign := int64(cmp.Compare(days, 0)); sign*micros < 0 {
		return days - sign, micros + sign*Day
	}
	return days, micros
}

// ParseInterval reads an interval whose last number has a unit unless it names another, as in INTERVAL '90' DAY.
func ParseInterval(text, unit string) (Value, error) {
	v, err := parseInterval(trim(text), unit)
	return v, explain(err, text, Type{Kind: Interval})
}

var (
	intervalPart = regexp.MustCompile(`^([+-]?) *(?:(\d+):(\d+)(?::(\d+))?(\.\d*)?|` + // 1:02:03.5
		`(\d+)-(\d+)|(\d+\.?\d*|\.\d+)(?: *([a-z]+))?)([\s,]*)`) // 1-6, or 1.5 years
	isoInterval = regexp.MustCompile(strings.ReplaceAll(
		`^P(?:#Y)?(?:#M)?(?:#W)?(?:#D)?(?:T(?:#H)?(?:#M)?(?:#S)?)?$`, "#", `(-?\d+\.?\d*)`))
)

// An intervalSum adds up the parts of an interval, each unit at most once.
type intervalSum struct {
	months, days, micros int64
	seen                 map[string]bool
	err                  error
}

func parseInterval(text, lastUnit string) (Value, error) {
	s, isAgo := strings.CutSuffix(strings.TrimLeft(strings.ToLower(text), "@ "), " ago")
	if sign, word := cutSign(s); word == "infinity" && !isAgo {
		return InfinityOf(Interval, int(sign)), nil
	}
	sum := intervalSum{seen: map[string]bool{}}
	if m := isoInterval.FindStringSubmatch(text); m != nil && text != "P" {
		for i, unit := range []string{"year", "month", "week", "day", "hour", "minute", "second"} {
			sum.add(m[1+i], unit)
		}
	} else {
		for s = sum.read(s, lastUnit); s != "" && sum.err == nil; {
			s = sum.read(s, lastUnit)
		}
	}
	if isAgo {
		for _, part := range []*int64{&sum.months, &sum.days, &sum.micros} {
			*part = sum.check(Sub(0, *part))
		}
	}
	sum.check(0, Int4.Holds(sum.months) && Int4.Holds(sum.days))
	return IntervalOf(int32(sum.months), int32(sum.days), sum.micros), sum.err
}

// read adds the first part of a text, and returns the others.
func (s *intervalSum) read(text, lastUnit string) (rest string) {
	m := intervalPart.FindStringSubmatch(text)
	if m == nil || m[9]+m[10] == "" && m[0] != text {
		s.err = errSyntax
		return ""
	}
	sign, rest := m[1], text[len(m[0]):]
	switch next := intervalPart.FindStringSubmatch(rest); {
	case m[2] != "":
		hours, minutes, seconds := m[2], m[3], cmp.Or(m[4], "0")
		if m[4] == "" && m[5] != "" {
			hours, minutes, seconds = "0", hours, minutes
		}
		fraction, _ := cutFraction(m[5])
		s.check(0, uint(atoi(minutes)) < 60 && uint(atoi(seconds)) <= 60)
		s.add(sign+hours, "hour")
		s.add(sign+minutes, "minute")
		s.add(sign+seconds, "second")
		s.add("0", "millisecond")
		s.add(sign+strconv.FormatInt(fraction, 10), "microsecond")
	case m[6] != "":
		s.check(0, uint(atoi(m[7])) < 12)
		s.add(sign+m[6], "year")
		s.add(sign+m[7], "month")
	case m[9] != "" || rest == "":
		s.add(sign+m[8], cmp.Or(m[9], lastUnit))
	case next != nil && (next[2] != "" || units[cmp.Or(next[9], lastUnit)].Micros == Hour):
		s.add(sign+m[8], "day")
	default:
		s.err = errSyntax
	}
	return rest
}

func (s *intervalSum) check(n int64, ok bool) int64 {
	if !ok {
		s.err = cmp.Or(s.err, errRange)
	}
	return n
}

// add adds a number of units. A fraction of years is rounded to months; any other spills into the smaller units.
func (s *intervalSum) add(number, unit string) {
	u := units[unit]
	if u.Name == "" || u.Name == "quarter" || s.seen[u.Name] {
		s.err = errSyntax
	}
	s.seen[u.Name] = true
	_, digits := cutSign(number)
	zero := number[:len(number)-len(digits)] + "0"
	whole, fraction, _ := strings.Cut(digits, ".")
	n, err := strconv.ParseInt(zero+whole, 10, 64)
	s.check(0, err == nil)
	f, _ := strconv.ParseFloat(zero+"."+fraction, 64)
	var months, days float64
	switch {
	case u.Months > 1:
		months, f = math.RoundToEven(f*float64(u.Months)), 0
	case u.Micros == 0:
		days, f = math.Modf(float64(f * float64(u.Days+30*u.Months))) // rounded, or arm64 fuses it into Modf
	case u.Micros == Second && f != 0:
		s.add("0", "millisecond")
		s.add("0", "microsecond")
	}
	micros, f := math.Modf(float64(f * float64(cmp.Or(u.Micros, Day))))
	plus := func(sum, unit int64, spilled float64) int64 {
		return s.check(Add(sum, s.check(Add(s.check(Mul(n, unit)), int64(spilled)))))
	}
	s.months, s.days = plus(s.months, u.Months, months), plus(s.days, u.Days, days)
	s.micros = plus(s.micros, u.Micros, micros+math.RoundToEven(f))
}

func appendInterval(b []byte, v Value) []byte {
	if sign := v.Infinity(); sign != 0 {
		return append(b, infinities[1+sign]...)
	}
	months, days, micros := v.Interval()
	last := int32(0)
	for i, n := range [...]int32{months / 12, months % 12, days} {
		if n == 0 {
			continue
		}
		if last < 0 && n > 0 {
			b = append(b, '+')
		}
		b = append(strconv.AppendInt(b, int64(n), 10), [...]string{" year", " mon", " day"}[i]...)
		if n != 1 {
			b = append(b, 's')
		}
		b, last = append(b, ' '), n
	}
	switch {
	case micros == 0 && last != 0:
		return b[:len(b)-1]
	case micros < 0:
		b, micros = append(b, '-'), -micros
	case last < 0:
		b = append(b, '+')
	}
	return appendClock(b, uint64(micros))
}
