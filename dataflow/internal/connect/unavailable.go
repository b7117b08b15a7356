package connect

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// unavailable is the text that Debezium writes instead of a value that the database did not log.
const unavailable = "__debezium_unavailable_value"

// Placeholders are the JSON forms of unavailable, by the type of the column: text, bytes, and lists
// of strings, numbers, UUIDs and pairs. Each form contains one of the marks.
var Placeholders, marks = func() (map[string]bool, [][]byte) {
	numbers := strings.ReplaceAll(strings.Trim(fmt.Sprint([]byte(unavailable)), "[]"), " ", ",")
	id := md5.Sum([]byte(unavailable))
	id[6], id[8] = id[6]&0x0f|0x30, id[8]&0x3f|0x80 // a UUID of version 3, from a name
	uuid := fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	base, hexed := base64.StdEncoding.EncodeToString([]byte(unavailable)), hex.EncodeToString([]byte(unavailable))

	forms := map[string]bool{"[" + numbers + "]": true}
	for _, text := range []string{unavailable, base, hexed, uuid} {
		forms[`"`+text+`"`], forms[`["`+text+`"]`] = true, true
	}
	pair := fmt.Sprintf(`{"%s":"%[1]s"}`, unavailable)
	quoted, _ := json.Marshal(pair) // a string can always be encoded
	forms[pair], forms[string(quoted)] = true, true
	return forms, [][]byte{[]byte(unavailable), []byte(numbers), []byte(base), []byte(hexed), []byte(uuid)}
}()

// MayHaveUnavailable reports whether a text may contain a value for which [IsUnavailable] is true.
func MayHaveUnavailable(text []byte) bool {
	return slices.ContainsFunc(marks, func(mark []byte) bool { return bytes.Contains(text, mark) })
}

// IsUnavailable reports whether a JSON value stands for one that the database has not logged.
func IsUnavailable(value []byte) bool {
	if len(value) < len(unavailable) || !MayHaveUnavailable(value) {
		return false
	}
	var compact bytes.Buffer
	return json.Compact(&compact, value) == nil && Placeholders[compact.String()]
}
