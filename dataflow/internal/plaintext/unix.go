package plaintext

import (
	"math"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// The years 0 to 9999 in seconds since 1970. A time outside them most likely has a smaller unit than its layout.
const minUnix, maxUnix = -62167219200, 253402300799

// newUnixSetter returns a function that parses a number of units since 1970.
func newUnixSetter(l layout, n notation) setFunc {
	perSecond := int64(time.Second / l.unit)
	return func(p unsafe.Pointer, b []byte) error {
		units, ok := ParseSmallInt(b)
		var rest time.Duration
		if !ok {
			var err error
			if units, rest, err = parseUnits(b, l.unit, n); err != nil {
				return err
			}
		}

		seconds := units / perSecond
		if seconds < minUnix || seconds > maxUnix {
			return operator.Errorf("%q is outside the years 0 to 9999 with the layout %q; choose the unit among %s",
				operator.Private(b), l.text, unixLayouts)
		}
		*(*time.Time)(p) = time.Unix(seconds, units%perSecond*int64(l.unit)+int64(rest)).UTC()
		return nil
	}
}

// parseUnits parses a number that may have decimals. A float64 would lose digits.
func parseUnits(b []byte, unit time.Duration, n notation) (units int64, rest time.Duration, err error) {
	text, err := n.normalize(b)
	if err != nil {
		return 0, 0, err
	}
	whole, decimals, _ := strings.Cut(text, ".")
	if units, err = strconv.ParseInt(whole, 10, 64); err != nil || strings.Trim(decimals, "0123456789") != "" {
		return 0, 0, numberError(b, "a time since 1970", err)
	}

	for _, digit := range []byte(decimals) {
		unit /= 10
		rest += time.Duration(digit-'0') * unit
	}
	if whole[0] == '-' {
		rest = -rest
	}
	return units, rest, nil
}

// appendUnix appends the number of whole units since 1970.
func appendUnix(b []byte, t time.Time, unit time.Duration) ([]byte, error) {
	perSecond, seconds := int64(time.Second/unit), t.Unix()
	if most := math.MaxInt64/perSecond - 1; seconds > most || seconds < -most {
		return b, operator.Errorf("%v is too far from 1970 for its layout; use a larger unit or, for a missing "+
			"time, a pointer", operator.Private(t.String()))
	}
	return strconv.AppendInt(b, seconds*perSecond+int64(t.Nanosecond())/int64(unit), 10), nil
}
