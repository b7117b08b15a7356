package row

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestParseISOReadsDays(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	for _, year := range append(r.Perm(10000)[:50], 0, 1, 1900, 1969, 1970, 2000, 2024, 2100, 9999) {
		for month := range 14 {
			for day := range 33 {
				b := AppendPadded(nil, int64(year), 4)
				s := string(AppendPadded(append(AppendPadded(append(b, '-'), int64(month), 2), '-'), int64(day), 2))
				want, err := time.Parse(time.DateOnly, s)
				v, ok := ParseISO(s, Date, nil)
				if ok != (err == nil && year > 0) || ok && !v.Time(nil).Equal(want) {
					t.Fatalf("ParseISO(%q) = %v, %v; want %v, %v", s, v.Time(nil), ok, want, err)
				}
			}
		}
	}
}

var isoTimes = []string{
	"2024-02-29", "2024-03-10 02:30:00", "2024-11-03T01:30:00.5", "0001-01-01 00:00:00+15:59", "1969-12-31T23:59:59.001Z",
	"9999-12-31 23:59:59.9999999-0530", "2015-07-15 10:20:30.123456+01",
}

// compareISO compares ParseISO with the general parser, and reports whether it has taken the text.
func compareISO(t *testing.T, s string) (ok bool) {
	york, err := time.LoadLocation("America/New_York")
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range []Kind{Date, Timestamp, Timestamptz} {
		for _, zone := range []*time.Location{nil, york} {
			var got Value
			if got, ok = ParseISO(s, k, zone); !ok {
				continue
			}
			c := Civil{Zone: zone}
			err := c.read(s, MDY)
			if want, isValid := c.Value(k); err != nil || !isValid || got != want {
				t.Fatalf("%q as %v in %v is %v, want %v (%v, %v)", s, k, zone, got, want, isValid, err)
			}
		}
	}
	return ok
}

func TestParseISOWithOneWrongByte(t *testing.T) {
	for _, s := range isoTimes {
		if !compareISO(t, s) {
			t.Errorf("ParseISO leaves out %q", s)
		}
		for i := range s {
			compareISO(t, s[:i])
			for _, c := range "012469/:.- TZ" {
				compareISO(t, s[:i]+string(c)+s[i+1:])
			}
		}
	}
}

func FuzzParseISO(f *testing.F) {
	for _, s := range isoTimes {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) { compareISO(t, s) })
}
