package plaintext

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"
)

// maxSearched limits how deep explainTime looks for a field. Each level decodes the value again.
const maxSearched = 8

// explainTime adds the field and a remedy to an error of a time, for which encoding/json may name none. It finds the
// field by decoding smaller and smaller parts of the value, as long as they have the same error.
func (d *JSON) explainTime(text []byte, err error) error {
	_, isOtherText := errors.AsType[*time.ParseError](err)
	mismatch, isMismatch := errors.AsType[*json.UnmarshalTypeError](err)
	isOtherKind := isMismatch && mismatch.Type == timeType
	if !isOtherText && !isOtherKind {
		return err
	}
	failsAlike := func(p jsonPart) bool {
		got := json.Unmarshal([]byte(p.before+string(p.value)+p.after), reflect.New(d.record).Interface())
		return isAlike(got, err)
	}

	part := jsonPart{value: text}
	for range maxSearched {
		inner := part.inner()
		i := slices.IndexFunc(inner, failsAlike)
		if i < 0 {
			break
		}
		part = inner[i]
	}

	return fmt.Errorf("%s: %w; a time.Time must be a string in RFC 3339; read other forms into a string, a number or "+
		"a type with UnmarshalJSON", placeOf(part.path), err)
}

// isAlike reports whether two errors of decoding differ at most in their place.
func isAlike(got, want error) bool {
	if w, ok := errors.AsType[*json.UnmarshalTypeError](want); ok {
		g, ok := errors.AsType[*json.UnmarshalTypeError](got)
		return ok && g.Type == w.Type && g.Value == w.Value
	}
	return got != nil && got.Error() == want.Error()
}

// A jsonPart is a part of a JSON value, and the text that makes it a value in which it is the only part.
type jsonPart struct {
	path          string
	before, after string
	value         json.RawMessage
}

// inner returns the members of an object or the elements of an array.
func (p jsonPart) inner() (parts []jsonPart) {
	var members map[string]json.RawMessage
	var elements []json.RawMessage
	if json.Unmarshal(p.value, &members) == nil {
		for _, name := range slices.Sorted(maps.Keys(members)) {
			key, _ := json.Marshal(name) // every string can be encoded
			before := p.before + "{" + string(key) + ":"
			parts = append(parts, jsonPart{p.path + "." + name, before, "}" + p.after, members[name]})
		}
	} else if json.Unmarshal(p.value, &elements) == nil {
		for i, e := range elements {
			parts = append(parts, jsonPart{fmt.Sprintf("%s[%d]", p.path, i), p.before + "[", "]" + p.after, e})
		}
	}
	return parts
}
