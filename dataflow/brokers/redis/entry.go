package redis

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/flyball-stream/flyball/dataflow/queue"
)

// noID is before the ID of any entry.
const noID = "0-0"

// isBefore compares the IDs of two entries.
func isBefore(a, b string) bool {
	msA, numberA := parseID(a)
	msB, numberB := parseID(b)
	return msA < msB || msA == msB && numberA < numberB
}

func parseID(id string) (ms, number uint64) {
	before, after, _ := strings.Cut(id, "-")
	ms, _ = strconv.ParseUint(before, 10, 64) // the server has written it
	number, _ = strconv.ParseUint(after, 10, 64)
	return ms, number
}

func (s Stream) deliveryOf(entry goredis.XMessage) (d queue.Delivery, isFlat bool) {
	ms, _ := parseID(entry.ID)
	d = queue.Delivery{ID: entry.ID, Topic: s.key, Time: time.UnixMilli(int64(ms)), Receipt: entry.ID}
	isFlat = true
	for name, value := range entry.Values {
		switch text, _ := value.(string); name {
		case s.field:
			d.Body, isFlat = []byte(text), false
		case idField:
			d.ID = text
		default:
			if d.Header == nil {
				d.Header = map[string]string{}
			}
			d.Header[name] = text
		}
	}
	if isFlat {
		d.Body = objectOf(d.Header)
	}
	return d, isFlat
}

// hasAny reports whether fields have one of some names. Like the decoders of JSON, it ignores case.
func hasAny(fields map[string]string, names []string) bool {
	for field := range fields {
		if slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, field) }) {
			return true
		}
	}
	return false
}

// namesOf lists the first names of some fields for a warning.
func namesOf(fields map[string]string) string {
	const most = 10
	names := slices.Sorted(maps.Keys(fields))
	if len(names) > most {
		return fmt.Sprintf("%.40q and %d more", names[:most], len(names)-most)
	}
	return fmt.Sprintf("%.40q", names)
}

// objectOf returns fields as a JSON object. Unlike package json it leaves bytes that are not UTF-8 as they are, so the
// source's format decides about them.
func objectOf(fields map[string]string) []byte {
	object := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(fields)) {
		if i > 0 {
			object = append(object, ',')
		}
		object = appendString(append(appendString(object, name), ':'), fields[name])
	}
	return append(object, '}')
}

func appendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	for _, b := range []byte(s) {
		if b < ' ' || b == '"' || b == '\\' {
			dst = fmt.Appendf(dst, `\u%04x`, b)
		} else {
			dst = append(dst, b)
		}
	}
	return append(dst, '"')
}
