package mqtt

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxLevels is Mosquitto's limit for the slashes in a topic.
const maxLevels = 200

// isText reports whether s may be a string in a packet. A broker answers any other by disconnecting.
func isText(s string) bool {
	return len(s) <= math.MaxUint16 && utf8.ValidString(s) && !strings.ContainsFunc(s, func(r rune) bool {
		return unicode.IsControl(r) || r >= 0xfdd0 && unicode.Is(unicode.Noncharacter_Code_Point, r)
	})
}

func isName(s string) bool { return s != "" && isText(s) && strings.Count(s, "/") <= maxLevels }

func checkTopic(topic string) error {
	if !isName(topic) || strings.ContainsAny(topic, "+#") || strings.HasPrefix(topic, "$SYS/") || isShared(topic) {
		return fmt.Errorf("%.100q is no topic for a message; want text without +, # and control characters", topic)
	}
	return nil
}

func checkFilters(filters []string) error {
	if len(filters) == 0 {
		return errors.New("want at least one topic filter")
	}
	for i, filter := range filters {
		if !isFilter(filter) {
			return fmt.Errorf("%q is no topic filter; + and # stand for whole levels, and # must be the last", filter)
		}
		for _, other := range filters[:i] {
			if overlap(unshared(filter), unshared(other)) {
				return fmt.Errorf("the filters %q and %q overlap, so messages would come twice; use one that "+
					"covers both", other, filter)
			}
		}
	}
	return nil
}

func isFilter(filter string) bool {
	levels := strings.Split(filter, "/")
	for i, level := range levels {
		if strings.ContainsAny(level, "+#") && level != "+" && (level != "#" || i < len(levels)-1) {
			return false
		}
	}
	return isName(filter) && unshared(filter) != ""
}

func isShared(filter string) bool { return strings.HasPrefix(filter, "$share/") }

// unshared returns a filter without the prefix $share/GROUP/.
func unshared(filter string) string {
	if isShared(filter) {
		_, filter, _ = strings.Cut(filter[len("$share/"):], "/")
	}
	return filter
}

// overlap reports whether some topic matches two filters. A topic is a filter that matches only itself.
func overlap(a, b string) bool {
	if strings.HasPrefix(a, "$") != strings.HasPrefix(b, "$") {
		return false
	}
	for {
		x, restA, hasMoreA := strings.Cut(a, "/")
		y, restB, hasMoreB := strings.Cut(b, "/")
		switch {
		case x == "#" || y == "#":
			return true
		case x != y && x != "+" && y != "+":
			return false
		case !hasMoreA || !hasMoreB:
			return hasMoreA == hasMoreB || restA == "#" || restB == "#"
		}
		a, b = restA, restB
	}
}
