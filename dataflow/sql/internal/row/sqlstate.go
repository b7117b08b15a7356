package row

import (
	"errors"
	"regexp"
	"slices"
	"strings"
)

// The SQLSTATEs of several errors.
const (
	StringTooLong     = "22001"
	NumberOutOfRange  = "22003"
	InvalidTimeFormat = "22007"
	TimeFieldOverflow = "22008"
	InvalidZoneOffset = "22009"
	DivisionByZero    = "22012"
	InvalidParameter  = "22023"
	InvalidText       = "22P02"
	Untranslatable    = "22P05"
)

// StatesOf returns the SQLSTATEs of which PostgreSQL is known to raise one in place of an error. It returns nil if
// PostgreSQL may have a result. Functions that catch errors depend on this, so it is fixed by a release.
func StatesOf(err error) []string {
	var e interface{ states() []string }
	if errors.As(err, &e) {
		return e.states()
	}
	return nil
}

// WithStates returns an error for which [StatesOf] has some states.
func WithStates(err error, states ...string) error { return statedError{err, states} }

type statedError struct {
	error
	all []string
}

func (e statedError) states() []string { return e.all }

// An inputError is an error of [Parse] whose cause is errSyntax or errRange. Parse reads fewer forms than PostgreSQL,
// so only the text can tell whether that fails, too.
type inputError struct {
	error
	cause error
	text  string
	t     Type
}

func (e inputError) Unwrap() error { return e.error }

// KnowsRejections reports whether [StatesOf] knows the usual texts that are no values of a type.
func (t Type) KnowsRejections() bool {
	switch t = t.Scalar(); t.Kind {
	case Enum, Ltree, OID, Bytea, Record:
		return false
	case Opaque:
		return t.Def == Opaques["inet"]
	}
	return true
}

func (e inputError) states() []string {
	s := strings.ToLower(trim(e.text))
	switch k := e.t.Kind; {
	case k.IsInt() || k.IsFloat() || k == Numeric:
		return e.ofNumber(s)
	case k.IsTime() || k == Time || k == Interval:
		return e.ofTime(s)
	case k.IsJSON():
		return e.ofJSON(s)
	case k == Bool, k == UUID, k == Array && !strings.Contains(s, "{") && (len(s) < 10 || s[0] != '['),
		e.t.Def == Opaques["inet"] && k == Opaque && !mayBeAddress(e.text):
		return []string{InvalidText}
	}
	return nil
}

var (
	leadingInteger = regexp.MustCompile(`^[-+]?(0x[\da-f_]+|0[ob][\d_]+|[\d_]+)`)
	leadingFloat   = regexp.MustCompile(`^[-+]?[\d.]+(e[-+]?\d+)?`)
	otherFloat     = regexp.MustCompile(`^[-+]?(0x|nan)`) // which the C library of the server reads
	hugeExponent   = regexp.MustCompile(`\d\.?e[-+]?[\d_]{5}`)
)

// maxUsual is the length up to which a text cannot exceed the limits on digits and levels.
const maxUsual = 10_000

func (e inputError) ofNumber(s string) []string {
	k, leading := e.t.Kind, leadingInteger
	if k.IsFloat() {
		leading = leadingFloat
	}
	switch {
	case k.IsFloat() && otherFloat.MatchString(s), len(s) > maxUsual && leading.MatchString(s):
		return nil
	case k == Numeric && hugeExponent.MatchString(s):
		return []string{InvalidText, NumberOutOfRange}
	case e.cause == errRange:
		return []string{NumberOutOfRange}
	}
	// PostgreSQL may find an overflow before the rest of the text.
	_, err := Parse(strings.ReplaceAll(leading.FindString(s), "_", ""), Type{Kind: k}, nil)
	if errors.Is(err, errRange) {
		return []string{InvalidText, NumberOutOfRange}
	}
	return []string{InvalidText}
}

func (e inputError) ofJSON(s string) []string {
	if strings.Count(s, "[")+strings.Count(s, "{") >= maxUsual {
		return nil
	}
	states := []string{InvalidText}
	if e.t.Kind == JSONB && (e.cause == errRange || hugeExponent.MatchString(s)) {
		states = append(states, NumberOutOfRange)
	}
	if e.t.Kind == JSONB && strings.Contains(s, `\u0000`) {
		states = append(states, Untranslatable)
	}
	return states
}

var (
	// PostgreSQL also reads octets with leading zeros, and fewer than four before a mask.
	looseIPv4 = regexp.MustCompile(`^(O(\.O){3}\.?|O(\.O){0,3}\.?/\d+)$`)
	octet     = regexp.MustCompile(`^0*(25[0-5]|2[0-4]\d|1?\d?\d)$`)
	looseIPv6 = regexp.MustCompile(`^[\da-fA-F:./]*(::|(:[\da-fA-F]*){5})[\da-fA-F:./]*$`)
	digitRun  = regexp.MustCompile(`\d+`)
)

func mayBeAddress(s string) bool {
	address, mask, hasMask := strings.Cut(s, "/")
	form := digitRun.ReplaceAllStringFunc(address, func(n string) string { return octet.ReplaceAllString(n, "O") })
	if hasMask {
		form += "/" + mask
	}
	return looseIPv6.MatchString(s) || looseIPv4.MatchString(form) && atoi(mask) <= 32
}

const (
	monthName = `(jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(tember)?|oct(ober)?|` +
		`nov(ember)?|dec(ember)?)`
	middleField = `(-\d\d?-|/\d\d?/|\.\d\d?\.)`
	plainClock  = `\d\d?:\d\d(:\d\d(\.\d+)?)?`
)

var (
	// plainTime matches the forms in which both systems find the same fields.
	plainTime = regexp.MustCompile(`^(\d{4}` + middleField + `\d\d?|\d\d?` + middleField + `\d{4}|\d{8}|` +
		`([0-2]?\d|3[01])[- ]` + monthName + `[- ]\d{4}|` + monthName + ` \d\d?,? \d{4})` +
		`([ t]` + plainClock + `( ?(z|[-+]\d\d(:?\d\d)?))?)?$`)
	plainTimeOfDay = regexp.MustCompile(`^` + plainClock + `$`)
	mayBeTimeOfDay = regexp.MustCompile(`:|\d{4}|\d[ .\d]*[ap]m|(^|[^a-z])[hmst]+[^a-z]`)
	// manyParts matches an address or a UUID, and bigParts a phone number.
	manyParts = regexp.MustCompile(`^(\d+(\.\d+){3,}|[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12})$`)
	bigParts  = regexp.MustCompile(`^[1-9]\d\d-[1-9]\d\d-[1-9]\d{3}$`)
	// specialTime matches the words that make a time without a year, a month and a day.
	specialTime = regexp.MustCompile(
		`(^|[^a-z])(epoch|infinity|now|today|tomorrow|yesterday|allballs|j|jd|julian)([^a-z]|$)`)
	hasMonth = regexp.MustCompile(`(^|[^a-z])(` + monthName + `|sept)([^a-z]|$)`)
	longWord = regexp.MustCompile(`(?:^| )([a-z]{6,})(?: |$)`)
	calendar = regexp.MustCompile(`^(` + monthName + `|[a-z]+day|iso[a-z]+|factory|posixrules|localtime)$`)
	oneWord  = regexp.MustCompile(`^[a-z\d]+(-[a-z\d]+)*$`)
)

func (e inputError) ofTime(s string) []string {
	k, numbers := e.t.Kind, digitRun.FindAllString(s, -1)
	switch {
	case strings.ContainsFunc(e.text, func(r rune) bool { return r > '~' }):
		return []string{InvalidTimeFormat}
	case specialTime.MatchString(s),
		k == Interval && (strings.HasPrefix(trim(e.text), "P") || strings.Contains(s, ".")):
		return nil
	case numbers == nil && k == Time && strings.ContainsAny(s, "-/.+_"): // which may be taken for a zone
		return []string{InvalidTimeFormat, InvalidParameter}
	case numbers == nil:
		return []string{InvalidTimeFormat}
	case e.cause == errRange && (k == Time && plainTimeOfDay.MatchString(s) || k.IsTime() && plainTime.MatchString(s)):
		return []string{TimeFieldOverflow}
	case k == Time && !mayBeTimeOfDay.MatchString(s):
		return []string{InvalidTimeFormat, TimeFieldOverflow, InvalidZoneOffset, InvalidParameter}
	case !k.IsTime() || mayBeDate(s, numbers):
		return nil
	}

	states := []string{InvalidTimeFormat, TimeFieldOverflow}
	if strings.ContainsAny(s, "+-") && (!oneWord.MatchString(s) || strings.ContainsFunc(s, isLetter)) {
		states = append(states, InvalidZoneOffset)
	}
	if strings.ContainsFunc(s, isLetter) && (len(numbers) > 1 || len(numbers[0]) > 5 || hasMonth.MatchString(s)) {
		states = append(states, InvalidParameter)
	}
	return states
}

// looseForms match the texts that [Parse] may read as a kind, although PostgreSQL may not.
var looseForms = map[Kind]*regexp.Regexp{
	Date: looseDate, Timestamp: looseDate, Timestamptz: looseDate,
	Time:     regexp.MustCompile(`:.*[-+]\d`),
	Interval: regexp.MustCompile(`^[^p].*([a-z]{2}|[cw])[-+.\d]|[a-z][-+.]|\.[a-z]|[-+] *\.|\dc\d|[-:]\d+-`),
}

var looseDate = regexp.MustCompile(
	`^\w+(-\w+[/., ]|/\w+[-., ]|\.\w+[-/, ]| +\w+[-/.]) *\w|` + monthName + `.*[^.\d]\d{6}|^\d{6}.*` + monthName)

// IsLoose reports whether a text is read in some order although PostgreSQL may reject it, such as 2026.01-31.
func IsLoose(text string, k Kind) bool {
	form, s := looseForms[k], strings.ToLower(trim(text))
	if form == nil || !form.MatchString(s[len(weekday.FindString(s)):]) {
		return false
	}
	return slices.ContainsFunc([]DateOrder{MDY, DMY}, func(o DateOrder) bool {
		_, err := o.Parse(text, Type{Kind: k}, nil)
		return err == nil
	})
}

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' }

// mayBeDate is false for a text that has too few fields for a date, or a word that belongs in none.
func mayBeDate(s string, numbers []string) bool {
	if m := longWord.FindStringSubmatch(s); m != nil && !calendar.MatchString(m[1]) {
		if _, err := Zone(m[1]); err != nil {
			return false
		}
	}
	if manyParts.MatchString(s) || bigParts.MatchString(s) {
		return false
	}
	if n := len(s); s == numbers[0] && n >= 6 { // the year, the month and the day
		month, day := atoi(s[n-4:n-2]), atoi(s[n-2:])
		return 1 <= month && month <= 12 && 1 <= day && day <= 31
	}
	fields := len(numbers) + len(hasMonth.FindAllString(s, 1))
	return fields >= 3 || slices.ContainsFunc(numbers, func(n string) bool {
		return len(n) >= 6 || len(n) == 3 && len(numbers) == 2 // the latter is the day of a year
	})
}
