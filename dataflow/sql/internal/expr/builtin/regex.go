package builtin

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math/big"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// The detail needed of a match. The more it needs, the more patterns would differ between RE2 and PostgreSQL.
const (
	forTest = iota
	forBounds
	forGroups
)

// maxPattern bounds the memory for a regular expression.
const maxPattern = 32 << 10

// A regex is a regular expression of PostgreSQL, translated to RE2.
type regex struct {
	*regexp.Regexp
	// later matches any character and then the expression as a group. It lets ^ see the preceding text.
	later   *regexp.Regexp
	refusal [forGroups + 1]error
}

func (c *Site) regex(pattern, flags string, use int) *regex {
	r := cached(c, pattern, flags, func() *regex {
		source := c.toRE2(pattern, flags)
		r, s := &regex{Regexp: c.compile(source)}, survey{}
		tree, _ := syntax.Parse(source, syntax.Perl)
		s.walk(tree, new(big.Int))
		if s.hasAnchor {
			r.later = c.compile("(?s:.)(" + source + ")")
		}
		switch {
		case !s.hasLazy:
			r.Longest()
			cmp.Or(r.later, r.Regexp).Longest()
		case s.hasGreedy || strings.Contains(strings.ReplaceAll(pattern, `\|`, ""), "|"):
			r.refusal[forBounds] = row.Unsupported("a regular expression with a lazy quantifier on a group, or " +
				"beside greedy ones or alternatives, is not supported; use a class, such as [^,]* for .*?")
		}
		r.refusal[forGroups] = r.refusal[forBounds]
		if s.isAmbiguous && r.NumSubexp() > 0 {
			r.refusal[forGroups] = row.Unsupported("capturing in a repeated group, or beside alternatives that begin " +
				"alike, is not supported; repeat with (?:...), and write ab? for a|ab")
		}
		return r
	})
	c.Check(r.refusal[use])
	return r
}

func (c *Site) compile(source string) *regexp.Regexp {
	r, err := regexp.Compile(source)
	if e, ok := errors.AsType[*syntax.Error](err); ok {
		fault.Throw(c.At, "invalid regular expression: %v", e.Code)
	}
	return r
}

// all yields the matches from an offset on, counted from 1. Unlike in Go, an empty match may follow another at once.
func (r *regex) all(s string, offset int) iter.Seq2[int64, []int] {
	return func(yield func(int64, []int) bool) {
		for n := int64(1); offset <= len(s); n++ {
			re, skipped := r.Regexp, 0
			if _, size := utf8.DecodeLastRuneInString(s[:offset]); r.later != nil && size > 0 {
				re, skipped, offset = r.later, 2, offset-size
			}
			m := re.FindStringSubmatchIndex(s[offset:])
			for i := range m {
				if m[i] >= 0 {
					m[i] += offset
				}
			}
			if m == nil || !yield(n, m[skipped:]) {
				return
			}
			if offset = m[1]; m[skipped] == offset {
				_, size := utf8.DecodeRuneInString(s[offset:])
				offset += max(size, 1)
			}
		}
	}
}

var (
	embeddedFlags = regexp.MustCompile(`^\(\?([a-z]+)\)`)
	regexToken    = regexp.MustCompile(
		`(?s)\\x[[:xdigit:]]+|\\u[[:xdigit:]]{4}|\\.|\[:\w+:\]|\[\^?\]?|\(\?[:=!<#\w]?|.`)
	// classes has the content of brackets for each class. RE2's own classes know only ASCII.
	classes = func() map[string]string {
		alpha, space := `\pL\p{Nl}`, `\t-\r\x85\pZ`
		for _, r := range unicode.Other_Alphabetic.R16 {
			for x := r.Lo; x <= r.Hi; x += r.Stride {
				alpha += string(rune(x))
			}
		}
		return map[string]string{
			`\d`: `\d`, `\s`: space, `\w`: alpha + `_\d`, "[:alpha:]": alpha,
			"[:alnum:]": alpha + `\d`, "[:digit:]": `\d`,
			"[:word:]": alpha + `_\d`, "[:space:]": space, "[:blank:]": `\t `,
			"[:upper:]": `\p{Lu}`, "[:lower:]": `\p{Ll}`,
			"[:punct:]": `\pP\pS`, "[:cntrl:]": `\p{Cc}`, "[:xdigit:]": "[:xdigit:]", "[:ascii:]": "[:ascii:]",
		}
	}()
)

// regexFlags returns the flags in RE2's syntax, and whether newlines are special.
func (c *Site) regexFlags(flags string) (prefix string, hasLines bool) {
	if other := strings.Trim(flags, "icnms"); other != "" {
		fault.Refuse(c.At, fmt.Sprintf("the flag %.1q in this place", other), "use i, c, n, m or s")
	}
	if strings.LastIndex(flags, "i") > strings.LastIndex(flags, "c") {
		prefix = "(?i)"
	}
	if strings.LastIndexAny(flags, "nm") > strings.LastIndex(flags, "s") {
		return prefix + "(?m)", true
	}
	return prefix + "(?s)", false
}

// toRE2 translates a regular expression, and refuses syntax that RE2 lacks or would read in another way.
func (c *Site) toRE2(pattern, flags string) string {
	if len(pattern) > maxPattern {
		fault.Refuse(c.At, "a regular expression of more than 32 KiB", "split it")
	}
	if m := embeddedFlags.FindStringSubmatch(pattern); m != nil {
		pattern, flags = pattern[len(m[0]):], flags+m[1]
	}
	prefix, hasLines := c.regexFlags(flags)
	b, inBrackets, last := []byte(prefix), false, ""
	for _, t := range regexToken.FindAllString(pattern, -1) {
		token, ok := t, true
		switch {
		case t[0] == '\\' && len(t) > 1:
			t, ok = escapeToRE2(t, inBrackets)
		case strings.HasPrefix(t, "[:"):
			t, ok = classes[t], inBrackets && classes[t] != ""
		case inBrackets:
			inBrackets, ok = !strings.HasSuffix(t, "]"), last != "[" || !strings.Contains(".=:", t)
		case t[0] == '[':
			if hasLines && strings.HasPrefix(t, "[^") {
				t = `[^\n-\n` + regexp.QuoteMeta(t[2:])
			}
			inBrackets, token = true, ""
		case strings.HasPrefix(t, "(?"):
			ok = t == "(?:"
		case t == "?" && last == "}":
			ok = false
		}
		if !ok {
			fault.Refuse(c.At, fmt.Sprintf("%s in the regular expression %.60q", token, pattern),
				`use no lookaround, back references or lazy bounds, and (^|\W) or (\W|$) for the edge of a word`)
		}
		b, last = append(b, t...), token
	}
	return string(b)
}

func escapeToRE2(t string, inBrackets bool) (string, bool) {
	switch negated := classes[strings.ToLower(t)]; {
	case classes[t] != "" && inBrackets:
		return classes[t], true
	case classes[t] != "":
		return "[" + classes[t] + "]", true
	case negated != "":
		return "[^" + negated + "]", !inBrackets
	case t[1] >= utf8.RuneSelf:
		return t[1:], true
	case len(t) > 2:
		return `\x{` + t[2:] + "}", true
	case t == `\Z`:
		return `\z`, true
	}
	return t, strings.Contains("Aafnrtv", t[1:]) || !unicode.In(rune(t[1]), unicode.L, unicode.N)
}

// A survey finds the parts of an expression for which the engines may choose different matches. PostgreSQL takes the
// longest or the shortest match of the whole and then of each group; RE2 takes the first alternative that fits.
type survey struct{ hasAnchor, hasLazy, hasGreedy, isAmbiguous bool }

// walk returns the characters with which a match of re can begin, and whether it can be empty. Next has those that can
// follow. All characters beyond ASCII share one bit.
func (s *survey) walk(re *syntax.Regexp, next *big.Int) (first *big.Int, mayBeEmpty bool) {
	first = new(big.Int)
	switch re.Op {
	case syntax.OpLiteral, syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return initials(re), false
	case syntax.OpAlternate:
		taken := new(big.Int)
		for _, sub := range re.Sub {
			f, isEmpty := s.walk(sub, next)
			s.isAmbiguous = s.isAmbiguous || new(big.Int).And(taken, f).Sign() != 0
			taken.Or(taken, first.Or(first, f))
			if isEmpty {
				taken, mayBeEmpty = taken.Or(taken, next), true
			}
		}
		return first, mayBeEmpty
	case syntax.OpStar, syntax.OpPlus, syntax.OpQuest, syntax.OpRepeat:
		sub, isLazy, isFixed := re.Sub[0], re.Flags&syntax.NonGreedy != 0, re.Op == syntax.OpRepeat && re.Min == re.Max
		isLong := len(sub.Sub) > 0 || sub.Op == syntax.OpLiteral && len(sub.Rune) > 1
		s.hasLazy, s.hasGreedy = s.hasLazy || isLazy, s.hasGreedy || !isFixed && (!isLazy || isLong)
		first, mayBeEmpty = s.walk(sub, next)
		s.isAmbiguous = s.isAmbiguous || re.Op != syntax.OpQuest && sub.MaxCap() > 0
		return first, mayBeEmpty || re.Op != syntax.OpPlus && re.Min == 0
	case syntax.OpBeginLine, syntax.OpBeginText:
		s.hasAnchor = true
	}
	mayBeEmpty = true
	for _, sub := range slices.Backward(re.Sub) {
		if f, isEmpty := s.walk(sub, next); isEmpty {
			first, next = new(big.Int).Or(first, f), f.Or(f, next)
		} else {
			first, next, mayBeEmpty = f, f, false
		}
	}
	return first, mayBeEmpty
}

func initials(re *syntax.Regexp) *big.Int {
	set, ranges := new(big.Int), []rune{0, utf8.RuneSelf}
	switch re.Op {
	case syntax.OpLiteral:
		ranges = []rune{re.Rune[0], re.Rune[0]} // in upper case if case is ignored, and classes then have both
	case syntax.OpCharClass:
		ranges = re.Rune
	}
	for r := range slices.Chunk(ranges, 2) {
		for x := min(r[0], utf8.RuneSelf); x <= min(r[1], utf8.RuneSelf); x++ {
			set.SetBit(set, int(x), 1)
		}
	}
	return set
}
