package history

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// maxDetail limits the text of an error, in bytes.
const maxDetail = 2 << 10

// omitted replaces a value.
const omitted = operator.Omitted

var (
	// valueStart finds where a record or a key may begin in the text of an error: at a quote or a bracket, or behind a
	// word with which programs introduce one.
	valueStart = regexp.MustCompile(
		`["{\x60]|(?:^|\s|map|&)\[|(?:^|\s)'|=\(|\b(?:record|key|row is|rows|group|encode|write) `)
	// beforeName matches text that the quoted name of a part of the flow or of its surroundings follows.
	beforeName = regexp.MustCompile(`\b(?:flow|step|job|node|host|state|sink|source|topic|table|column|field|read) $`)
	// noValue matches what follows such a word in a sentence, or in an error of a file or connection.
	noValue = regexp.MustCompile(`^(?:/|(?:has|had|is|was|of|in|to|that|per|groups?|tcp|unix|manifest|checkpoint)\b)`)
	// short matches a value whose end is plain: a number, or one that has been omitted already.
	short = regexp.MustCompile(`^(?:-?[0-9][0-9.e+]*|` + omitted + `)(?:[:;, ]|$)`)
)

// scrub returns a text without passwords, and without what looks like a record or a key.
//
// The engine's errors have such values as fields, and lose them before they get here; see [operator.Redact]. The errors
// of a flow's functions, of libraries and of earlier releases are only text, so scrub guesses. It knows the forms in
// which Go's formatting prints values, and in doubt leaves out too much. It cannot find a bare value in the middle of a
// sentence.
func scrub(text string) string {
	text = redact.Text(validText(text[:min(len(text), 4*maxDetail)]))
	var b strings.Builder
	for {
		at := valueStart.FindStringIndex(text)
		if at == nil {
			b.WriteString(text)
			return validText(b.String()[:min(b.Len(), maxDetail-len(omitted))])
		}
		start := at[1] - 1 // of the quote or bracket
		if text[start] == ' ' {
			start++
		}
		b.WriteString(text[:start])
		n, isValue := valueLength(text[start:], b.String(), text[at[1]-1] == ' ')
		if isValue {
			b.WriteString(omitted)
		} else {
			b.WriteString(text[start : start+n])
		}
		text = text[start+n:]
	}
}

// valueLength returns the length of the value or name with which text begins.
func valueLength(text, before string, followsWord bool) (n int, isValue bool) {
	if quoted, err := strconv.QuotedPrefix(text); err == nil && text[0] == '"' {
		return len(quoted), !beforeName.MatchString(before[max(0, len(before)-16):])
	}
	switch {
	case text == "" || followsWord && noValue.MatchString(text):
		return 0, false
	case strings.ContainsAny(text[:1], "\"'`{[(&") || strings.HasPrefix(text, "map["):
		// Brackets do not nest reliably, because the strings in a struct are printed as they are.
		if end := strings.LastIndexAny(text[1:], "\"'`}])"); end >= 0 && !strings.Contains(text[end+2:], omitted) {
			return end + 2, true
		}
		return len(text), true
	case short.MatchString(text) && !strings.HasSuffix(before, "rows "): // two of them follow
		return len(strings.TrimRight(short.FindString(text), ":;, ")), true
	}
	isVerb := strings.HasSuffix(before, "write ") || strings.HasSuffix(before, "encode ") // then a cause follows
	if end := strings.LastIndex(text, ": "); isVerb && end >= 0 && !strings.ContainsAny(text[end:], "}]") {
		return end, true
	}
	return len(text), true
}

// validText replaces bytes that are no UTF-8, which a message cannot have.
func validText(s string) string { return strings.ToValidUTF8(s, "\ufffd") }
