package keep

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// token matches a comment, a string, a name with all its parts, or a sign, and the spaces behind it.
var token = func() *regexp.Regexp {
	const name = `(?:"(?:[^"]|"")*"|[\pL_][\pL\pN_]*)`
	return regexp.MustCompile(`(?s)(?:--[^\n]*|/\*.*?\*/|'(?:[^']|'')*'|` + name + `(?:\.` + name + `)*|.)\s*`)
}()

// tokens are the parts of a definition as the server prints it.
type tokens []string

func scan(text string) tokens { return token.FindAllString(text, -1) }

func (t tokens) String() string { return strings.Join(t, "") }

// at returns a token without spaces, or "" if there is none.
func (t tokens) at(i int) string {
	if i < 0 || i >= len(t) {
		return ""
	}
	return strings.TrimSpace(t[i])
}

// word returns a token in lower case. The name of a function that is called ends in "(".
func (t tokens) word(i int) string {
	w := strings.TrimPrefix(strings.ToLower(t.at(i)), "pg_catalog.")
	if t.at(i+1) == "(" {
		return strings.Trim(w, `"`) + "("
	}
	return w
}

// hasOneArgument reports whether the call at i has no top-level comma.
func (t tokens) hasOneArgument(i int) bool {
	for j, depth := i+2, 1; j < len(t) && depth > 0; j++ {
		switch t.at(j) {
		case "(", "[":
			depth++
		case ")", "]":
			depth--
		case ",":
			if depth == 1 {
				return false
			}
		}
	}
	return true
}

// alias matches a name. The server prints keywords in capitals, and quotes the names that have some.
var alias = regexp.MustCompile(`^[a-z_"]`)

// A definition is the query of a view, in which each relation has its schema.
type definition struct{ name, query string }

// expand puts the definitions of views in place of their names.
func expand(query string, views map[string]definition) string {
	t, before := scan(strings.TrimSuffix(strings.TrimSpace(query), ";")), ""
	for i := range t {
		name := t.at(i)
		if d, ok := views[name]; ok && slices.Contains([]string{"FROM", "JOIN", ","}, before) && t.at(i+1) != "(" {
			delete(views, name) // a column within it may look like its name
			t[i] = "(" + expand(d.query, views) + ") "
			views[name] = d
			if !alias.MatchString(t.at(i + 1)) {
				t[i] += identifier(d.name) + " "
			}
		}
		if name != "(" {
			before = name
		}
	}
	return t.String()
}

// clockTypes has the types of the keywords for the clock.
var clockTypes = map[string]string{
	"current_timestamp": "timestamptz", "localtimestamp": "timestamp", "current_date": "date",
	"current_time": "timetz", "localtime": "time",
}

var (
	clockCall  = regexp.MustCompile(`^(now|(transaction|statement|clock)_timestamp)\($`)
	castOfText = regexp.MustCompile(`(?i)^::text\)?::(date|time)`) // as old servers have printed the keywords
)

// atTime returns a query in which the clock shows a given time.
func atTime(query, now string) string {
	t := append(scan(query), "", "", "")
	now = literal(now) + "::timestamptz"
	for i := range t {
		word := t.word(i)
		keyword, hasPrecision := strings.CutSuffix(word, "(")
		switch kind := clockTypes[keyword]; {
		case t.at(i) == "'now'" && castOfText.MatchString(t[i+1:min(i+8, len(t))].String()):
			t[i] = now
		case clockCall.MatchString(word):
			t[i], t[i+1] = "CAST(", now+" AS timestamptz"
		case word == "age(" && t.hasOneArgument(i):
			t[i+1] += now + "::date::timestamp, "
		case kind != "" && hasPrecision:
			t[i], t[i+3] = "CAST("+now+" AS "+kind, ")) "
		case kind != "":
			t[i] = "CAST(" + now + " AS " + kind + ") "
		}
	}
	return t.String()
}

func readsClock(text string) bool { return atTime(text, "") != text }

var ofReader = regexp.MustCompile(`^((current_|session_|system_)?user|current_(role|schemas?))\(?$|` +
	`^(pg_has_role|has_(table|column|any_column|schema|database|function)_privilege|row_security_active|` +
	`inet_client_(addr|port)|pg_backend_pid|getpgusername)\($`)

// readerInput returns something in a definition whose value depends on the reader, or "".
func readerInput(text string) string {
	t := scan(text)
	for i := range t {
		switch word := t.word(i); {
		case word == "current_setting(" && t.word(i+2) != "'timezone'":
			return word + t.at(i+2) + ")"
		case ofReader.MatchString(word) && t.word(i-1) != "as":
			return strings.TrimSuffix(word, "(")
		}
	}
	return ""
}

var ofOrder = regexp.MustCompile(`^((string|array|jsonb?(_object)?)_agg|array|any_value|row_number|ntile|lag|lead|` +
	`(first|last|nth)_value)\($`)

// choosesRows reports whether token i begins a clause that keeps only some rows.
func (t tokens) choosesRows(i int) bool {
	return slices.Contains([]string{"limit", "offset", "fetch"}, strings.TrimSuffix(t.word(i), "(")) ||
		t.word(i) == "distinct" && t.word(i+1) == "on("
}

// isChoice reports whether the result of token i depends on the order of rows that tie.
func (t tokens) isChoice(i int) bool {
	return ofOrder.MatchString(t.word(i)) || t.at(i) == "ROWS" || t.choosesRows(i)
}

// openChoice returns something in a definition whose result depends on the order of rows that tie, or "".
func openChoice(text string) (found string) {
	t := scan(text)
	for i := range t {
		if t.isChoice(i) && t.word(i) == "distinct" {
			found = cmp.Or(found, "DISTINCT ON")
		} else if t.isChoice(i) {
			found = cmp.Or(found, t.at(i))
		}
	}
	return found
}
