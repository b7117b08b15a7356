package render

import (
	"bytes"
	"reflect"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

var (
	// token matches a place, a quoted text or a word in an error.
	token = regexp.MustCompile(`\b(?:line|byte|offset|row|column|partition|record|element|RFC) \d{1,12}\b|` +
		`\b(?:read|split|layout) "(?:[^"\\]|\\.)*"|"(?:[^"\\]|\\.)*"|\B'(?:[^'\\]|\\.)+'\B|[\pL\pN]+`)
	word = regexp.MustCompile(`[\pL\pN]+`)
)

// MaskInput removes from the text of an error all that a parser may have copied from its input, which should have been
// a record of a type. Nobody knows which part of such input is the secret. So only places, the names of fields and
// the parser's own words stay. Input may be nil or binary.
func MaskInput(text string, record reflect.Type, input []byte) string {
	names, theirs := namesIn(record), map[string]bool{}
	isText := len(input) > 0 && utf8.Valid(input) && bytes.IndexByte(input, 0) < 0
	for _, w := range word.FindAllString(text, -1) {
		// A parser may have cut a value short, or have printed a number that the input has in binary.
		isNumber := len(w) >= minPart-1 && unicode.IsDigit(rune(w[0]))
		theirs[w] = !names[strings.ToLower(w)] && (isNumber && !isText || hasWord(input, w))
	}
	maskWord := func(w string) string {
		if theirs[w] {
			return Stars
		}
		return w
	}
	return token.ReplaceAllStringFunc(text, func(t string) string {
		switch first, rest, isPlace := strings.Cut(t, " "); {
		case t[0] == '"' || t[0] == '\'':
			if inner := t[1 : len(t)-1]; inner == "" || inner == "…" || isName(inner, names) {
				return t
			}
			return t[:1] + Stars + t[:1]
		case isPlace && first != "layout" && rest[0] == '"' && bytes.Contains(input, []byte(rest[1:len(rest)-1])):
			return word.ReplaceAllStringFunc(t, maskWord)
		case isPlace:
			return t
		}
		return maskWord(t)
	})
}

// hasWord reports whether the input has a word. One with digits may also be a part of a word there.
func hasWord(input []byte, w string) bool {
	if len(w) >= minPart && strings.ContainsFunc(w, unicode.IsDigit) {
		return bytes.Contains(input, []byte(w))
	}
	return bytes.Contains(input, []byte(w)) && maskWord(string(input), w) != string(input)
}

// isName reports whether a text consists of names, as the path of a field does.
func isName(text string, names map[string]bool) bool {
	words := word.FindAllString(strings.ToLower(text), -1)
	for _, w := range words {
		if !names[w] {
			return false
		}
	}
	return len(words) > 0
}

// namesIn returns the words in the names and tags of the fields to which a type leads, in lower case.
func namesIn(record reflect.Type) map[string]bool {
	names := map[string]bool{}
	for t := range typesIn(record) {
		if t.Kind() != reflect.Struct {
			continue
		}
		for f := range t.Fields() {
			for _, w := range word.FindAllString(f.Name+" "+tagNames.ReplaceAllString(string(f.Tag), "$1 "), -1) {
				names[strings.ToLower(w)] = true
			}
		}
	}
	return names
}

// tagNames matches a part of a tag. Its group is the name that the part gives to the field.
var tagNames = regexp.MustCompile(`(?:flyball|layout):"[^"]*"|\w+:"([^",]*)[^"]*"`)
