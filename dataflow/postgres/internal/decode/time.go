package decode

import (
	"bytes"
	"math"
	"time"
	"unsafe"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func isInfinity(text []byte) bool { return bytes.HasSuffix(text, []byte("infinity")) }

// setTime reads a date or a timestamp. One without a zone is taken as UTC, and 1 BC is the year 0.
func setTime(text []byte, p unsafe.Pointer) error {
	if isInfinity(text) {
		return operator.Errorf("%s is no time; use a string or a type of package pgtype", operator.Private(text))
	}
	rest, isBC := bytes.CutSuffix(text, []byte(" BC"))
	rest = bytes.TrimSuffix(rest, []byte("+00"))

	// Package time parses no years above 9999.
	const separators = "-- ::."
	var parts [len(separators) + 1]int
	i, digits := 0, 0
	for _, c := range rest {
		switch {
		case '0' <= c && c <= '9' && digits < 9:
			parts[i], digits = parts[i]*10+int(c-'0'), digits+1
		case i < len(separators) && c == separators[i] && digits > 0:
			i, digits = i+1, 0
		default:
			return misfit(text)
		}
	}
	if digits == 0 || i != 2 && i < 5 {
		return misfit(text)
	}
	for ; digits < 9; digits++ {
		parts[6] *= 10
	}
	if isBC {
		parts[0] = 1 - parts[0]
	}
	*(*time.Time)(p) = time.Date(parts[0], time.Month(parts[1]), parts[2], parts[3], parts[4], parts[5], parts[6],
		time.UTC)
	return nil
}

// setDuration reads an interval or a time of day. A day has 24 hours; months have no fixed length.
func setDuration(text []byte, p unsafe.Pointer) error {
	const day, longest = 24 * 3600e6, math.MaxInt64 / 1000 // in microseconds
	var v pgtype.Interval
	if err := v.Scan(string(text)); err != nil || v.Months != 0 ||
		math.Abs(float64(v.Days)*day)+math.Abs(float64(v.Microseconds)) >= longest {
		return misfit(text)
	}
	*(*time.Duration)(p) = time.Duration(int64(v.Days)*day+v.Microseconds) * time.Microsecond
	return nil
}
