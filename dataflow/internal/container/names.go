package container

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Writers and readers of directories and buckets take the rule for names from this file.
//
// All readers hide names that begin with a dot. The sources of this package also hide those that begin with an
// underscore, as Hadoop does. A sink escapes the first byte of a partition if its readers would hide it. Text is the
// exception: file.ReadCSV and its like read names with an underscore, so those stay as they are, and a [Directory]
// reads the sinks' text below them. Any other output that a source hides gets a warning. No source reads the staging
// directories of other writers; see [paths.ListCommitted].

// isHiddenName reports whether the sources of this package hide an element of a path.
func isHiddenName(e string) bool {
	return paths.IsHidden(e) || strings.HasPrefix(e, "_") && !strings.Contains(e, "=")
}

// IsHidden reports whether a relative path with slashes is not that of a file with records, by the rule of Hadoop and
// Spark: an element begins with a dot or an underscore and is not a partition, or it marks a directory.
func IsHidden(path string) bool {
	return hiddenPart(path) != "" || strings.HasSuffix(path, "/") || strings.HasSuffix(path, "_$folder$")
}

// hiddenPart returns a relative path up to its first hidden element, or "".
func hiddenPart(path string) string {
	end := 0
	for e := range strings.SplitSeq(path, "/") {
		end += len(e) + 1
		if isHiddenName(e) {
			return path[:end-1]
		}
	}
	return ""
}

// PlainDir returns the name of the directory for an element of a partition's path. It escapes control characters,
// backslashes, percent signs, bytes that are not UTF-8 and the first byte of a name that the readers of binary files or
// of text would hide. So different elements stay different, and none leads upward.
func PlainDir(e string, isBinary bool) string {
	return escape(e, paths.IsHidden(e) || isBinary && isHiddenName(e), func(r rune, size int) bool {
		return r == utf8.RuneError && size == 1 || r < ' ' || r == 0x7f || r == '%' || r == '\\'
	})
}

// escape escapes the special characters of a string as in URLs, and perhaps its first one.
func escape(s string, first bool, isSpecial func(r rune, size int) bool) string {
	var b strings.Builder
	for i := 0; i < len(s); {
		r, n := utf8.DecodeRuneInString(s[i:])
		if first && i == 0 || isSpecial(r, n) {
			for _, c := range []byte(s[i : i+n]) {
				fmt.Fprintf(&b, "%%%02X", c)
			}
		} else {
			b.WriteString(s[i : i+n])
		}
		i += n
	}
	return b.String()
}

// noValue is Hive's name for the partition of records without a value.
const noValue = "__HIVE_DEFAULT_PARTITION__"

var partitionName = regexp.MustCompile(`^[A-Za-z]\w*$`)

// IsPartitionName reports whether a name suits a level of partitions.
func IsPartitionName(name string) bool { return partitionName.MatchString(name) }

// Hiding returns a warning if readers would take a level of partitions for one of the columns, or "". The warning ends
// with the remedy for the level.
func Hiding(columns []string, level, advice string) string {
	i := slices.IndexFunc(columns, func(c string) bool { return strings.EqualFold(c, level) })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("the directories %s=… hide the column %s: readers such as DuckDB give it the directory's "+
		"value; rename the column"+remedy.Say(" or leave it out with a tag, or %s"), level, columns[i], advice)
}

// HiveDir returns the name of a partition's directory, such as region=north%2Feast. It escapes the characters that
// Hive does, and those that some store or reader would change: spaces, + and bytes that are not UTF-8.
func HiveDir(name, value string) string {
	if value == "" {
		return name + "=" + noValue
	}
	isReserved := value == noValue || strings.EqualFold(value, "null") // DuckDB reads both as NULL
	return name + "=" + escape(value, isReserved, func(r rune, _ int) bool {
		return r <= ' ' || r == 0x7f || r >= utf8.RuneError && r <= 0xffff ||
			strings.ContainsRune("\"#%'*/:=?\\{[]^+<>|", r)
	})
}

// HiveValue returns the value of the innermost partition with a name in the path of a file.
func HiveValue(path, name string) (value string, ok bool) {
	elements := strings.Split(path, "/")
	for _, dir := range slices.Backward(elements[:len(elements)-1]) {
		value, ok := strings.CutPrefix(dir, name+"=")
		if !ok {
			continue
		}
		if value == noValue {
			return "", true
		}
		if plain, err := url.PathUnescape(value); err == nil { // otherwise the writer did not escape
			value = plain
		}
		return value, true
	}
	return "", false
}
