package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// withDefaults returns the environment with defaults for flags that Flyball's programs leave to the user: a transfer
// always resumes, and files appear after a few seconds.
func withDefaults(env func(string) string, program string, args []string) func(string) string {
	return func(name string) string {
		value := env(name)
		switch {
		case value != "":
			return value
		case name == "FLYBALL_INTERVAL":
			return "3s"
		case name == "FLYBALL_STATE":
			return defaultState(env, program, args)
		}
		return ""
	}
}

// lacksState reports whether a command line would run the flow without any place for its checkpoints, so that each
// start would transfer all files again. The environment is a result of withDefaults.
func lacksState(env func(string) string, args []string) bool {
	exempting := []string{"state", "copies-url", "h", "help", "version"}
	isRun := len(args) == 0 || args[0] == "run" || strings.HasPrefix(args[0], "-")
	return isRun && env("FLYBALL_STATE") == "" && env("FLYBALL_COPIES_URL") == "" &&
		!slices.ContainsFunc(args, func(arg string) bool {
			name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
			return strings.HasPrefix(arg, "-") && slices.Contains(exempting, name)
		})
}

// defaultState returns a state directory for each directory and topic, or nothing if the user has no place for one.
func defaultState(env func(string) string, program string, args []string) string {
	base := env("XDG_STATE_HOME")
	if base == "" && runtime.GOOS == "linux" && env("HOME") != "" {
		base = filepath.Join(env("HOME"), ".local", "state")
	} else if base == "" {
		base, _ = os.UserConfigDir()
	}
	if base == "" {
		return ""
	}

	dir, err := filepath.Abs(valueOf(env, args, "dir", "."))
	if err != nil {
		return ""
	}
	topic, bucket := valueOf(env, args, "topic", defaultTopic), valueOf(env, args, "bucket", "")
	id := sha256.Sum256([]byte(dir + "\x00" + topic + "\x00" + bucket))
	return filepath.Join(base, "flyball-transfer", fmt.Sprintf("%s-%x", program, id[:6]))
}

// valueOf returns the value of a flag on a command line or in the environment.
func valueOf(env func(string) string, args []string, flag, otherwise string) string {
	for i, arg := range args {
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if name != flag || !strings.HasPrefix(arg, "-") {
			continue
		}
		if hasValue {
			return value
		}
		if i+1 < len(args) {
			return args[i+1]
		}
	}
	return cmp.Or(env("FLYBALL_"+strings.ToUpper(flag)), otherwise)
}

// absolute returns the absolute path of a directory, so that all spellings are one place.
func absolute(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		return abs
	}
	return dir
}
