package builtin

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var templates = table{
	"to_char(stamps|interval|time, text!) text": toChar,
	"to_date(text, text!) date":                 fromChar,
	"to_timestamp(text, text!) timestamptz":     fromChar,
}

// A piece is a field of a template for times, or a character between them.
type piece struct {
	text     string // as it is written
	field    string // in upper case, or empty
	isBare   bool   // FM: without padding
	isQuoted bool
	ordinal  string // TH or th
}

const templateFields = `A\.[DM]\.|B\.C\.|P\.M\.|A[DM]|BC|PM|CC|DAY|DY|D{1,3}|FF[1-6]|FX|HH24|HH12|HH|IDDD|ID|` +
	`IW|IY{0,3}|J|MONTH|MON|M[IMS]|OF|Q|RM|S{4,5}|SS|TZ[HM]?|US|WW?|Y,YYY|Y{1,4}`

var templateToken = regexp.MustCompile(`(?s)(FM|fm|TM|tm)?(?:(Day|Dy|Month|Mon|` + templateFields + "|" +
	strings.ToLower(templateFields) + `)(TH|th|SP)?|"((?:\\.|[^"])*)"?|\\(")|(.|$))`)

// widths has the digits of the fields that are numbers.
var widths = map[string]int{
	"YYYY": 4, "YYY": 3, "YY": 2, "Y": 1, "IYYY": 4, "IYY": 3, "IY": 2, "I": 1, "MM": 2, "DD": 2, "DDD": 3, "IDDD": 3,
	"D": 1, "ID": 1, "W": 1, "WW": 2, "IW": 2, "Q": 1, "J": 1, "CC": 2, "HH24": 2, "HH12": 2, "HH": 2, "MI": 2, "SS": 2,
	"SSSS": 1, "SSSSS": 1, "MS": 3, "US": 6, "FF1": 1, "FF2": 2, "FF3": 3, "FF4": 4, "FF5": 5, "FF6": 6, "TZM": 2,
}

// The fields that each use of a template takes.
const (
	clockFields    = "YYYY MM DD HH24 MI SS MS US "
	timeFields     = "HH24 HH12 HH MI SS MS US AM PM A.M. P.M."
	readableFields = clockFields + "YY HH HH12 AM PM A.M. P.M. MONTH MON DAY DY TZH TZM OF "
	writableFields = readableFields + "YYY Y IYYY IYY IY I DDD IDDD D ID W WW IW Q J CC SSSS SSSSS " +
		"FF1 FF2 FF3 FF4 FF5 FF6 AD BC A.D. B.C. TZ"
)

func (c *Site) template(text, allowed string) []piece {
	return cached(c, text, "", func() (all []piece) {
		for _, m := range templateToken.FindAllStringSubmatch(text, -1) {
			if field := strings.ToUpper(m[2]); field != "" {
				if !slices.Contains(strings.Fields(allowed), field) || m[3] == "SP" || strings.EqualFold(m[1], "tm") {
					fault.Refuse(c.At, m[0]+" in this template",
						"put text in double quotes, or use "+strings.TrimSpace(allowed))
				}
				all = append(all, piece{text: m[2], field: field, isBare: m[1] != "", ordinal: m[3]})
			}
			isEscape := false
			for _, r := range m[4] + m[5] + m[6] {
				if isEscape = r == '\\' && m[4] != "" && !isEscape; !isEscape {
					all = append(all, piece{text: string(r), isQuoted: m[4] != ""})
				}
			}
		}
		return all
	})
}

func toChar(c *Site, a, template value) value {
	if a.Infinity() != 0 || template.S == "" {
		return value{}
	}
	allowed := writableFields
	if a.Kind == row.Interval {
		allowed = clockFields
	} else if a.Kind == row.Time {
		allowed = timeFields
		a.Kind = row.Timestamp
		if a.N == row.Day {
			fault.Refuse(c.At, "to_char of the time 24:00", "cast it to interval")
		}
	}
	b := make([]byte, 0, 64)
	for _, p := range c.template(template.S, allowed) {
		switch {
		case p.field == "":
			b = append(b, p.text...)
		case widths[p.field] == 0:
			b = append(b, p.word(a.Time(c.Zone), a.Kind)...)
		default:
			b = p.appendNumber(b, p.number(a, c.Zone))
		}
	}
	return row.TextOf(string(b))
}

func (p piece) isFraction() bool { return p.field == "MS" || p.field == "US" || p.field[0] == 'F' }

func (p piece) number(a value, zone *time.Location) int64 {
	days, clock := local(a, zone)
	if a.Kind == row.Interval {
		months, days, micros := parts(a)
		if i := slices.Index([]string{"YYYY", "MM", "DD"}, p.field); i >= 0 {
			return []int64{months / 12, months % 12, days}[i]
		}
		clock = micros
	}
	if p.isFraction() {
		return clock % row.Second / row.Pow10[6-widths[p.field]]
	}
	switch p.field {
	case "HH24":
		return clock / row.Hour
	case "HH", "HH12":
		return (clock/row.Hour+11)%12 + 1
	case "MI":
		return clock / row.Minute % 60
	case "SS":
		return clock / row.Second % 60
	case "SSSS", "SSSSS":
		return clock / row.Second
	case "J":
		return days + julian1970
	}
	return p.ofCalendar(a.Time(zone))
}

var calendarFields = map[string]string{
	"YYYY": "year", "YYY": "year", "YY": "year", "Y": "year", "IYYY": "isoyear", "IYY": "isoyear", "IY": "isoyear",
	"I": "isoyear", "MM": "month", "DD": "day", "W": "day", "DDD": "doy", "WW": "doy", "IW": "week", "IDDD": "week",
	"D": "dow", "ID": "isodow", "Q": "quarter", "CC": "century", "TZM": "timezone_minute",
}

func (p piece) ofCalendar(t time.Time) int64 {
	n := int64(calendar(calendarFields[p.field], t))
	switch p.field {
	case "CC":
		return n
	case "D":
		return n + 1
	case "W", "WW":
		return (n + 6) / 7
	case "IDDD":
		return 7*(n-1) + int64(calendar("isodow", t))
	case "YYY", "YY", "Y", "IYY", "IY", "I":
		n %= row.Pow10[len(p.field)]
	}
	return max(n, -n)
}

func (p piece) appendNumber(b []byte, n int64) []byte {
	width := widths[p.field]
	if n < 0 {
		b, n = append(b, '-'), -n
		if p.field == "DD" || p.isFraction() {
			width--
		}
	}
	if p.isBare && !p.isFraction() && p.field != "TZM" {
		width = 1
	}
	b = row.AppendPadded(b, n, width)
	if p.ordinal == "" || n%100/10 == 1 || n%10 > 3 {
		return append(b, p.ordinal...)
	}
	return append(b, inCaseOf(p.ordinal, []string{"th", "st", "nd", "rd"}[n%10])...)
}

// inCaseOf returns s in upper or lower case if the model is.
func inCaseOf(model, s string) string {
	if model[0] >= 'a' {
		return strings.ToLower(s)
	} else if model[1] < 'a' {
		return strings.ToUpper(s)
	}
	return s
}

// words returns the values of a field that is a word, and the index of a time's.
func (p piece) words(t time.Time) (all []string, i int) {
	isBC := int(row.BoolOf(t.Year() <= 0).N)
	switch p.field {
	case "AM", "PM":
		return []string{"AM", "PM"}, t.Hour() / 12
	case "A.M.", "P.M.":
		return []string{"A.M.", "P.M."}, t.Hour() / 12
	case "AD", "BC":
		return []string{"AD", "BC"}, isBC
	case "A.D.", "B.C.":
		return []string{"A.D.", "B.C."}, isBC
	case "MONTH", "MON":
		return names[p.field], int(t.Month()) - 1
	}
	return names[p.field], int(t.Weekday())
}

var names = map[string][]string{
	"MONTH": strings.Fields("January February March April May June July August September October November December"),
	"MON":   strings.Fields("Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec"),
	"DAY":   strings.Fields("Sunday Monday Tuesday Wednesday Thursday Friday Saturday"),
	"DY":    strings.Fields("Sun Mon Tue Wed Thu Fri Sat"),
}

func (p piece) word(t time.Time, k row.Kind) string {
	switch p.field {
	case "TZ":
		return only(k == row.Timestamptz, row.TextOf(inCaseOf(p.text, t.Format("MST")))).S
	case "TZH":
		return t.Format("-07")
	case "OF":
		s := strings.TrimSuffix(t.Format("-07:00"), ":00")
		if p.isBare {
			return s[:1] + strings.TrimPrefix(s[1:], "0")
		}
		return s
	}
	all, i := p.words(t)
	if (p.field == "MONTH" || p.field == "DAY") && !p.isBare {
		return fmt.Sprintf("%-9s", inCaseOf(p.text, all[i]))
	}
	return inCaseOf(p.text, all[i])
}
