package client

import (
	"maps"
	"regexp"
	"strings"
)

// Settings are values of run-time parameters by their names, which are in lower case. Those that a server's version
// lacks are left out.
type Settings map[string]string

// With returns a copy of s in which others take precedence.
func (s Settings) With(others Settings) Settings {
	all := Settings{}
	maps.Copy(all, s)
	maps.Copy(all, others)
	return all
}

// Basic settings fix the text of values, let row security fail a statement instead of hiding rows, and remove the
// timeouts that a large checkpoint would meet each time.
var Basic = Settings{
	"array_nulls":                         "on",
	"bytea_output":                        "hex",
	"client_encoding":                     "UTF8",
	"datestyle":                           "ISO, YMD",
	"extra_float_digits":                  "3",
	"idle_in_transaction_session_timeout": "0",
	"intervalstyle":                       "postgres",
	"row_security":                        "off",
	"standard_conforming_strings":         "on",
	"statement_timeout":                   "0",
	"timezone":                            "UTC",
	"xmloption":                           "content",
}

// NoTimeouts is [Basic] without the remaining timeouts. Snapshots and fills take long, and connections idle meanwhile.
var NoTimeouts = Basic.With(Settings{"idle_session_timeout": "0", "lock_timeout": "0", "transaction_timeout": "0"})

var (
	// optionSetting matches -c NAME=VALUE and --NAME=VALUE in the parameter options.
	optionSetting = regexp.MustCompile(`(?:^|\s)(?:-c\s*|--)([^\s=]+)=((?:\\.|\S)*)`)
	escaped       = regexp.MustCompile(`\\(.)`)
)

// splitParameters divides the parameters of a URL into settings, and the rest, which must be in the startup message.
func splitParameters(all map[string]string) (settings Settings, rest map[string]string) {
	settings, rest = Settings{}, map[string]string{}
	for _, m := range optionSetting.FindAllStringSubmatch(all["options"], -1) {
		settings[strings.ToLower(strings.ReplaceAll(m[1], "-", "_"))] = escaped.ReplaceAllString(m[2], "$1")
	}
	for name, value := range all {
		switch name {
		case "application_name":
			rest[name] = value
		case "options":
			if others := strings.TrimSpace(optionSetting.ReplaceAllString(value, "")); others != "" {
				rest[name] = others
			}
		default:
			settings[strings.ToLower(name)] = value
		}
	}
	return settings, rest
}
