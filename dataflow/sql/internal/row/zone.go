package row

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // for machines without zone files
)

// abbreviations has hours east of Greenwich. As in PostgreSQL, they hide the zones of the same name, such as CET.
var abbreviations = map[string]int{
	"z": 0, "zulu": 0, "utc": 0, "uct": 0, "gmt": 0, "wet": 0, "bst": 1, "cet": 1, "met": 1, "cest": 2, "eet": 2,
	"eest": 3, "jst": 9, "kst": 9, "aest": 10, "aedt": 11, "nzst": 12, "nzdt": 13, "edt": -4, "est": -5, "cdt": -5,
	"cst": -6, "mdt": -6, "mst": -7, "pdt": -7, "pst": -8, "akdt": -8, "akst": -9, "hst": -10,
}

var (
	zones     sync.Map // of the database, by their names in lower case
	zoneName  = regexp.MustCompile(`^[A-Z][\w+-]*(/[A-Z][\w+-]*)*$`)
	zoneWord  = regexp.MustCompile(`^us/|gmt|utc|[a-z]+`)
	posixZone = regexp.MustCompile(`^(?:utc|gmt)?([+-]?)(\d\d?)(?::([0-5]\d))?$`)
)

// Zone returns a time zone as AT TIME ZONE finds it: by an abbreviation, by its name, or by an offset such as UTC+3,
// which counts westward as in POSIX. No name stands for the zone of the machine.
func Zone(name string) (*time.Location, error) {
	lower := strings.ToLower(name)
	if z, ok := zones.Load(lower); ok {
		return z.(*time.Location), nil
	}
	if hours, ok := abbreviations[lower]; ok {
		if hours == 0 {
			return time.UTC, nil
		}
		return time.FixedZone(strings.ToUpper(name), hours*3600), nil
	}
	if m := posixZone.FindStringSubmatch(lower); m != nil {
		sign, _ := cutSign(m[1])
		return time.FixedZone(strings.ToUpper(name), -int(sign)*(atoi(m[2])*3600+atoi(m[3])*60)), nil
	}
	usual := zoneWord.ReplaceAllStringFunc(lower, func(w string) string {
		if w == "us/" || w == "gmt" || w == "utc" {
			return strings.ToUpper(w)
		}
		return strings.ToUpper(w[:1]) + w[1:]
	})
	// A spelling that is not derived from lower is cached apart, so that no result depends on earlier calls.
	for _, try := range [][2]string{{usual, lower}, {strings.ToUpper(name), lower}, {name, name}} {
		if z, ok := zones.Load(name); ok {
			return z.(*time.Location), nil
		}
		if zoneName.MatchString(try[0]) && !strings.HasPrefix(lower, "local") {
			if z, err := time.LoadLocation(try[0]); err == nil {
				zones.Store(strings.Clone(try[1]), z)
				return z, nil
			}
		}
	}
	return nil, fmt.Errorf("time zone %.60q not recognized; use a name such as Europe/Paris", name)
}

// HasAbbreviation reports whether a word of a text is the abbreviation of another zone than UTC.
func HasAbbreviation(text string) bool {
	words := zoneWord.FindAllString(strings.ToLower(text), -1)
	return slices.ContainsFunc(words, func(w string) bool { return abbreviations[w] != 0 })
}

// ZoneIn is like [Zone], but an abbreviation is resolved in the script's zone: CST is China's in Asia/Shanghai.
func ZoneIn(name string, script *time.Location) (*time.Location, error) {
	if script != nil && abbreviations[strings.ToLower(name)] != 0 {
		for _, month := range []time.Month{time.January, time.July} {
			if own, offset := time.Date(2025, month, 1, 0, 0, 0, 0, script).Zone(); strings.EqualFold(own, name) {
				return time.FixedZone(own, offset), nil
			}
		}
	}
	return Zone(name)
}

// Offset returns the microseconds by which the clocks of a zone are ahead of UTC at an instant.
func Offset(instant int64, zone *time.Location) int64 {
	if zone == nil || zone == time.UTC {
		return 0
	}
	_, seconds := time.UnixMicro(instant).In(zone).Zone()
	return int64(seconds) * Second
}

// Instant returns the instant at which the clocks of a zone show a time. If they show it twice, it is the later one. If
// they skip it, it is read with the offset before the change.
func Instant(local int64, zone *time.Location) int64 {
	if after := Offset(local+Day, zone); Offset(local-after, zone) == after {
		return local - after
	}
	return local - Offset(local-Day, zone)
}
