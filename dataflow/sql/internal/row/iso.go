package row

import "time"

// ParseISO is the fast way of [Parse] for a date, timestamp or timestamptz without modifiers. It takes only valid times
// of the forms 2024-01-31 and 2024-01-31 23:59:59, the latter also with a T, a fraction and an offset.
func ParseISO(s string, k Kind, zone *time.Location) (_ Value, ok bool) {
	if len(s) < 10 || s[4] != '-' || s[7] != '-' {
		return Value{}, false
	}
	year := 100*twoDigits(s[0], s[1]) + twoDigits(s[2], s[3])
	month, day := twoDigits(s[5], s[6]), twoDigits(s[8], s[9])
	if year < 1 || month < 1 || month > 12 || day < 1 || day > daysIn(year, month) {
		return Value{}, false
	}
	days, clock, c := daysTo(year, month, day), int64(0), Civil{Zone: zone}
	if s = s[10:]; s != "" {
		if len(s) < 9 || s[0] != ' ' && s[0] != 'T' || s[3] != ':' || s[6] != ':' {
			return Value{}, false
		}
		hour, minute, second := twoDigits(s[1], s[2]), twoDigits(s[4], s[5]), twoDigits(s[7], s[8])
		fraction, rest := cutFraction(s[9:])
		if uint(hour) > 23 || uint(minute) > 59 || uint(second) > 59 {
			return Value{}, false
		}
		if rest == "Z" {
			c.Zone = nil
		} else if rest != "" && !c.ReadOffset(rest) {
			return Value{}, false
		}
		clock = int64(hour*3600+minute*60+second)*Second + fraction
	}
	switch n := days*Day + clock; {
	case k == Date:
		return Value{Kind: k, N: days}, true
	case k == Timestamp:
		return Value{Kind: k, N: n}, true
	case c.Zone == nil:
		return Value{Kind: k, N: n - c.Offset}, true
	default:
		return Value{Kind: k, N: Instant(n, c.Zone)}, true
	}
}

// twoDigits returns the number of two digits. For other bytes it returns one so far below 0 that a year with it is
// negative.
func twoDigits(tens, ones byte) int {
	if tens-'0' > 9 || ones-'0' > 9 {
		return -10000
	}
	return int(tens-'0')*10 + int(ones-'0')
}

// daysIn returns the length of a month.
func daysIn(year, month int) int {
	switch {
	case month != 2:
		return 30 + (month+month/8)&1
	case year%4 == 0 && (year%100 != 0 || year%400 == 0):
		return 29
	}
	return 28
}

// daysTo returns the days from 1970 to a date of the year 1 or later. It counts years from March, so that a leap day is
// the last of its year.
func daysTo(year, month, day int) int64 {
	const daysTo1970 = 719468 // from March 1 of the year 0
	y, m := uint(year), uint(month)
	if m < 3 {
		y, m = y-1, m+12
	}
	return int64(365*y+y/4-y/100+y/400+(153*(m-3)+2)/5) + int64(day) - 1 - daysTo1970
}
