package container

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// noValue is Hive's name for the partition of records without a value.
const noValue = "__HIVE_DEFAULT_PARTITION__"

var partitionName = regexp.MustCompile(`^[A-Za-z]\w*$`)

// IsPartitionName reports whether a name suits a level of partitions.
func IsPartitionName(name string) bool { return partitionName.MatchString(name) }

// Hiding returns a warning if readers would take a level of partitions for one of the columns, or "". The warning ends
// with the remedy for the level.
func Hiding(columns []string, level, remedy string) string {
	i := slices.IndexFunc(columns, func(c string) bool { return strings.EqualFold(c, level) })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf("the directories %s=… hide the column %s: readers such as DuckDB give it the directory's "+
		"value; rename the column or leave it out with a tag, or %s", level, columns[i], remedy)
}

// HiveDir returns the name of a partition's directory, such as region=north%2Feast. It escapes the characters that
// Hive does, and those that some store or reader would change: spaces, + and bytes that are not UTF-8.
func HiveDir(name, value string) string {
	if value == "" {
		return name + "=" + noValue
	}
	var b strings.Builder
	b.WriteString(name + "=")
	isReserved := value == noValue || strings.EqualFold(value, "null") // DuckDB reads both as NULL
	for i := 0; i < len(value); {
		r, n := utf8.DecodeRuneInString(value[i:])
		if r <= ' ' || r == 0x7f || r >= utf8.RuneError && r <= 0xffff || isReserved && i == 0 ||
			strings.ContainsRune("\"#%'*/:=?\\{[]^+<>|", r) {
			for _, c := range []byte(value[i : i+n]) {
				fmt.Fprintf(&b, "%%%02X", c)
			}
		} else {
			b.WriteString(value[i : i+n])
		}
		i += n
	}
	return b.String()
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

// IsHidden reports whether a relative path with slashes is not that of a file with records, by the rule of Hadoop and
// Spark: an element begins with a dot or an underscore and is not a partition, or it marks a directory.
func IsHidden(path string) bool {
	for e := range strings.SplitSeq(path, "/") {
		if strings.HasPrefix(e, ".") || strings.HasPrefix(e, "_") && !strings.Contains(e, "=") {
			return true
		}
	}
	return strings.HasSuffix(path, "/") || strings.HasSuffix(path, "_$folder$")
}
