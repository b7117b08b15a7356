package locale

import (
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/usage"
)

// samples stand for all text. The first has only ASCII. They have the letters for which languages or ICU have rules of
// their own, and no rare ones, on which versions of Unicode differ. They are apart because an encoding may lack some.
var samples = []string{
	"Istanbul iI o'neil a_b 1st x.y $+<=>^`|~\t\n", "Éé Ññ Ì élan", "Straße", "ÿ", "\u00a0",
	"İı", "Łł Šš", "ΟΔΟΣ οδος", "Жж", "€–“", "漢か", "का",
}

// samplesOf returns the texts that stand for the values of an operand.
func samplesOf(t usage.Text) []string {
	switch {
	case t.IsKnown:
		return t.Constants
	case t.IsASCII:
		return samples[:1]
	}
	return samples
}

// ofLetters returns the dependences of an operation on the cases and classes of letters.
func ofLetters(o usage.Operation) []Dependence {
	if o.Role != usage.Call || !o.Operands[0].IsCollatable() {
		return nil
	}
	subject, isAnyCase := o.Operands[0].Text, isCitext(o.Operands[0])
	var probes []Probe
	switch {
	case isAmong(o, "lower upper initcap"):
		probes = sameResults(o.Name, subject)
	case isAmong(o, "~~* !~~*"), isAnyCase && isAmong(o, "~~ !~~"):
		probes = caseless(o.Operands[1].Text)
	case isAnyCase && isAmong(o, "strpos translate"):
		probes = slices.Concat(sameResults("lower", subject), sameResults("upper", o.Operands[1].Text))
	case isAmong(o, "~ !~ ~* !~*"), strings.HasPrefix(o.Name, "regexp_"), isAnyCase && isAmong(o, "replace split_part"),
		o.Name == "substring" && o.Operands[1].IsCollatable():
		probes = classes(subject, o.Operands[1].Text)
		if isAnyCase || ignoresCase(o) {
			probes = append(probes, bothCases(o.Operands[1].Text)...)
		}
	}
	common := usage.Common(o.Operands...)
	return []Dependence{{
		Collations: common.Collations, IsExplicit: common.IsExplicit, Probes: probes,
		Cause:  "has other cases or classes for some characters than Flyball",
		Remedy: `write COLLATE pg_c_utf8 after the text, or before PostgreSQL 17, COLLATE "C.utf8"`,
	}}
}

// compute returns the result that scripts give for a function of texts.
func compute(function string, args ...string) string {
	var all []*expr.Expr
	for _, s := range args {
		all = append(all, expr.Const(row.TextOf(s), row.Type{Kind: row.Text}, fault.Pos{}))
	}
	return (&expr.Binder{Zone: time.UTC}).Call(function, fault.Pos{}, all...).Compile(nil)(nil).S
}

// sameResults returns the probes of a function of one text.
func sameResults(function string, t usage.Text) (all []Probe) {
	for _, s := range samplesOf(t) {
		all = append(all, Probe{function + `(a) COLLATE "C" = b`, s, compute(function, s)})
	}
	return all
}

// lettersOf returns the characters of a pattern, each once.
func lettersOf(pattern usage.Text) []rune {
	if !pattern.IsKnown {
		return []rune("_ikéσж")
	}
	return slices.Compact(slices.Sorted(slices.Values([]rune(strings.Join(pattern.Constants, "")))))
}

// caseless returns the probes of ILIKE with a pattern. They try each character that has the lower case of one in it.
func caseless(pattern usage.Text) (all []Probe) {
	for _, r := range lettersOf(pattern) {
		if r == '_' { // the lower case of İ may be two characters
			all = append(all, Probe{"a ILIKE b", "İ", "_"})
		}
		lower := unicode.ToLower(r)
		for _, other := range []rune{lower, unicode.ToUpper(r), 'İ', '\u212a'} { // the sign of Kelvin
			if other != r && unicode.ToLower(other) == lower {
				all = append(all, Probe{"a ILIKE b", "a" + string(other), "a" + string(r)}) // at the end of a word
			}
		}
	}
	return all
}

// bothCases returns the probes of a regular expression that ignores case.
func bothCases(pattern usage.Text) (all []Probe) {
	letters := lettersOf(pattern)
	if slices.Contains(letters, '-') { // it may be in a range
		letters = append(letters, 'i')
	}
	for _, r := range letters {
		for _, other := range []rune{unicode.ToLower(r), unicode.ToUpper(r)} {
			if other != r {
				all = append(all, Probe{"a ~* b", string(other), string(r)})
			}
		}
	}
	return all
}

var (
	embeddedFlag = regexp.MustCompile(`^\(\?[a-z]*i`)
	class        = regexp.MustCompile(`(?s)\\.|\[:(?:alpha|alnum|digit|word|space|upper|lower|punct):\]`)
)

// ignoresCase reports whether an operation with a regular expression may ignore case.
func ignoresCase(o usage.Operation) bool {
	pattern, flags := o.Operands[1], o.Operands[2:]
	if o.Name == "regexp_replace" {
		flags = flags[1:]
	}
	given := usage.Common(flags...)
	return strings.HasSuffix(o.Name, "*") || !pattern.IsKnown || !given.IsKnown ||
		slices.ContainsFunc(pattern.Constants, embeddedFlag.MatchString) ||
		strings.Contains(strings.Join(given.Constants, ""), "i")
}

// classes returns the probes of the classes in a regular expression.
func classes(subject, pattern usage.Text) (all []Probe) {
	patterns := pattern.Constants
	if !pattern.IsKnown {
		patterns = []string{`\d \s \w [:punct:]`}
	}
	for _, token := range class.FindAllString(strings.Join(patterns, " "), -1) {
		name, texts := strings.ToLower(token), samplesOf(subject)
		if name[0] == '\\' && !strings.Contains("dsw", name[1:]) {
			continue
		}
		if (name == `\d` || name == "[:digit:]") && !subject.IsASCII {
			texts = append(slices.Clip(texts), "٣")
		}
		test := `regexp_replace(a, '[` + name + `]', '', 'g') COLLATE "C" = b`
		for _, s := range texts {
			all = append(all, Probe{test, s, compute("regexp_replace", s, "["+name+"]", "", "g")})
		}
	}
	return all
}
