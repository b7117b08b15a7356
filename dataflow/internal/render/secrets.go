package render

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Stars stands for a secret within a text.
const Stars = "***"

// SecretInput ends the error of a dead letter whose input may have a secret. The mark is a part of the text because
// dead letters are stored and sent, and their fields are fixed.
const SecretInput = " (values are left out, because the records have secrets)"

const (
	// maxVisited limits the values that a search for secrets looks at.
	maxVisited = 1 << 16
	// minPart is the length from which a secret is also masked within a longer word.
	minPart = 4
)

// Secrets has the texts in which programs print the secret fields of some values. The zero value is empty.
type Secrets struct {
	texts   []string
	visited int
}

// Add adds the secrets of a value, except zero ones.
func (s *Secrets) Add(v reflect.Value) { s.add(v, false, 0) }

// IsEmpty reports whether no secret was added.
func (s *Secrets) IsEmpty() bool { return len(s.texts) == 0 }

func (s *Secrets) add(v reflect.Value, isSecret bool, depth int) {
	if s.visited++; !v.IsValid() || v.IsZero() || depth > maxDepth || s.visited > maxVisited {
		return
	}
	f := formOf(v.Type())
	if f.isShared || !isSecret && !f.hasSecret && !f.hasInterface {
		return
	}
	v = accessible(v)
	if isSecret && s.addWhole(v, f) {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for _, field := range f.fields {
			s.add(v.Field(field.index), isSecret || field.isSecret, depth+1)
		}
	case reflect.Pointer, reflect.Interface:
		s.add(v.Elem(), isSecret, depth+1)
	case reflect.Slice, reflect.Array:
		for i := range min(v.Len(), maxVisited) {
			s.add(v.Index(i), isSecret, depth+1)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			s.add(key, isSecret, depth+1)
			s.add(value, isSecret, depth+1)
		}
	}
}

// addWhole adds the texts of a secret, and reports whether it has no parts with further ones.
func (s *Secrets) addWhole(v reflect.Value, f *form) bool {
	text, hasText := f.textOf(v)
	if hasText {
		s.addText(text)
		s.addText(fmt.Sprint(v))
	}
	switch kind := v.Kind(); {
	case kind == reflect.String:
		s.addText(v.String())
	case v.CanInt():
		s.addText(strconv.FormatInt(v.Int(), 10))
	case v.CanUint():
		s.addText(strconv.FormatUint(v.Uint(), 10))
	case v.CanFloat():
		s.addText(strconv.FormatFloat(v.Float(), 'g', -1, v.Type().Bits()))
		s.addText(strconv.FormatFloat(v.Float(), 'f', -1, v.Type().Bits()))
	case (kind == reflect.Slice || kind == reflect.Array) && v.Type().Elem().Kind() == reflect.Uint8:
		b := v.Bytes()
		s.addText(string(b))
		s.texts = append(s.texts, hex.EncodeToString(b), base64.StdEncoding.EncodeToString(b), fmt.Sprint(b))
	default:
		return hasText
	}
	return true
}

func (s *Secrets) addText(text string) {
	inGo := strconv.Quote(text)
	inJSON, _ := json.Marshal(text) // every string can be encoded
	s.texts = append(s.texts, text, inGo[1:len(inGo)-1], string(inJSON[1:len(inJSON)-1]))
}

// Mask replaces the secrets in a text.
func (s *Secrets) Mask(text string) string {
	slices.SortFunc(s.texts, func(a, b string) int { return len(b) - len(a) }) // one may be a part of another
	for _, secret := range s.texts {
		if len(secret) >= minPart {
			text = strings.ReplaceAll(text, secret, Stars)
		} else if secret != "" {
			text = maskWord(text, secret)
		}
	}
	return text
}

// maskWord masks a word where it is no part of a longer one.
func maskWord(text, word string) string {
	var b strings.Builder
	parts := strings.Split(text, word)
	for i, part := range parts[:len(parts)-1] {
		before, _ := utf8.DecodeLastRuneInString(part)
		after, _ := utf8.DecodeRuneInString(parts[i+1])
		b.WriteString(part)
		if isInWord(before) || isInWord(after) {
			b.WriteString(word)
		} else {
			b.WriteString(Stars)
		}
	}
	return b.String() + parts[len(parts)-1]
}

func isInWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// MaskIn replaces the secrets of a record in a text, such as that of its key.
func MaskIn(text string, record reflect.Value) string {
	var s Secrets
	s.Add(record)
	return s.Mask(text)
}

// isOfEngine reports whether a type is the one of package operator with a name, or an instance of it.
func isOfEngine(t reflect.Type, name string) bool {
	own, _, _ := strings.Cut(t.Name(), "[")
	return own == name && t.PkgPath() == "github.com/flyball-stream/flyball/dataflow/operator"
}

// maskedField returns the text to show of a field in which the engine has put a secret of its struct: the input of a
// dead letter, or the error of a failure. It returns "" for other fields.
func maskedField(v reflect.Value, name string) string {
	switch {
	case name == "Raw" && isOfEngine(v.Type(), "DeadLetter"):
		if strings.HasSuffix(v.FieldByName("Error").String(), SecretInput) {
			return Stars
		}
	case name == "Err" && isOfEngine(v.Type(), "Failure"):
		text := v.FieldByName(name).String()
		if masked := MaskIn(text, v.Field(0)); masked != text {
			return masked
		}
	}
	return ""
}

// MisspelledSecrets returns the fields to which a type leads whose tag looks like that of a secret, but is none.
func MisspelledSecrets(t reflect.Type) (names []string) {
	for t := range typesIn(t) {
		if t.Kind() != reflect.Struct {
			continue
		}
		for f := range t.Fields() {
			looksSecret := func(part string) bool {
				part = strings.TrimSpace(part)
				return strings.EqualFold(part, "secret") && part != "Secret" || part == "secrets"
			}
			if !isSecret(f) && slices.ContainsFunc(strings.Split(f.Tag.Get("flyball"), ","), looksSecret) {
				names = append(names, t.String()+"."+f.Name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// typesIn returns a set with a type and all that it leads to.
func typesIn(t reflect.Type) map[reflect.Type]bool {
	all := map[reflect.Type]bool{}
	new(contents).add(t, all)
	return all
}
