package row

import (
	"regexp"
)

var bareTime = regexp.MustCompile(`(?i)^(\d{4}-\d\d-\d\d +)?(\d\d?:\d\d?(?::\d\d?(?:\.\d*)?)?(?: *[ap]m)?)` +
	`(z| *[-+]\d\d?(:?\d\d)?)?$`)

// parseTimeOfDay reads a time. Like PostgreSQL it ignores a date before it and an offset behind it.
func parseTimeOfDay(s string) (Value, error) {
	m := bareTime.FindStringSubmatch(s)
	if m == nil {
		return Value{}, errSyntax
	}
	if m[1] != "" {
		if _, err := parseTime(trim(m[1]), Date, nil, MDY); err != nil {
			return Value{}, err
		}
	}
	v, err := parseTime("1970-01-01 "+m[2], Timestamp, nil, MDY)
	return Value{Kind: Time, N: v.N}, err
}
