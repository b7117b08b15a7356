package nats

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// maxSubject leaves room for the rest of a line of the protocol, which has 4,096 bytes by default.
const maxSubject = 3900

func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }

// checkName returns an error if a name cannot be one token of a subject.
func checkName(kind, name string) error {
	if name == "" || strings.ContainsAny(name, `.*>/\`) || strings.ContainsFunc(name, isBlank) {
		return fmt.Errorf(`%q is no name of a %s; want one without spaces and the characters . * > / \`, name, kind)
	}
	return nil
}

// checkFilter returns an error unless filter is a subject, which may have wildcards.
func checkFilter(filter string) error {
	if len(filter) > maxSubject {
		return fmt.Errorf("the subject has %d bytes; want at most %d", len(filter), maxSubject)
	}
	dotted := "." + filter + "."
	if strings.Contains(dotted, "..") || strings.Contains("."+filter, ".>.") || strings.ContainsFunc(filter, isBlank) {
		return fmt.Errorf("%q is no subject; want words without spaces between dots, and > only as the last", filter)
	}
	return nil
}

// checkSubject returns an error unless a message can have the subject.
func checkSubject(subject string) error {
	for token := range strings.SplitSeq(subject, ".") {
		if token == "*" || token == ">" {
			return fmt.Errorf("the subject %q has a wildcard; want one without", subject)
		}
	}
	return checkFilter(subject)
}

// covers reports whether a filter matches a subject, or all that another filter matches.
func covers(filter, subject string) bool {
	for {
		want, filterRest, filterGoesOn := strings.Cut(filter, ".")
		got, subjectRest, subjectGoesOn := strings.Cut(subject, ".")
		switch {
		case want == ">":
			return true
		case got == ">" || want != "*" && want != got:
			return false
		case !filterGoesOn || !subjectGoesOn:
			return filterGoesOn == subjectGoesOn
		}
		filter, subject = filterRest, subjectRest
	}
}

// anyCovers is [covers] for any of several filters. No filters match all subjects.
func anyCovers(filters []string, subject string) bool {
	return len(filters) == 0 || slices.ContainsFunc(filters, func(f string) bool { return covers(f, subject) })
}

// overlap reports whether some subject matches both filters.
func overlap(a, b string) bool {
	as, bs := strings.Split(a, "."), strings.Split(b, ".")
	for i := range min(len(as), len(bs)) {
		if as[i] == ">" || bs[i] == ">" {
			return true
		}
		if as[i] != bs[i] && as[i] != "*" && bs[i] != "*" {
			return false
		}
	}
	return len(as) == len(bs)
}

// enclose returns a narrow filter that covers all the given ones, of which there must be some.
func enclose(filters []string) string {
	all := strings.Split(filters[0], ".")
	for _, filter := range filters[1:] {
		tokens := strings.Split(filter, ".")
		last := min(len(all), len(tokens)) - 1
		if len(all) != len(tokens) || tokens[last] == ">" {
			all = append(all[:last], ">")
		}
		for i, token := range all {
			if token != ">" && token != tokens[i] {
				all[i] = "*"
			}
		}
	}
	return strings.Join(all, ".")
}
