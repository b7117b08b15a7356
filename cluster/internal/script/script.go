// Package script finds the script among the arguments of a job. It travels as two of them, so nodes need no file, a
// changed text is a changed job, and it is hidden wherever flags are.
package script

import (
	"slices"
	"strconv"
	"strings"
)

// The names of the arguments. They are stored, and no parameter of a flow in Go can have them.
const (
	FileFlag = "flyball.script-file"
	TextFlag = "flyball.script"
	// ExpansionFlag has the script with the declarations that it imports. Other scripts have no such argument.
	ExpansionFlag = "flyball.script-expansion"
	// PlannerFlag has the version of the planner that a node has chosen for a script which sets none.
	PlannerFlag = "flyball.script-planner"
)

// Arguments are the arguments of a job.
type Arguments struct {
	File, Text string   // of its script; empty if it has none
	Expansion  string   // see ExpansionFlag
	Planner    int      // see PlannerFlag; 0 for none
	Flags      []string // all others, as "name=value"
}

// Split takes the script out of the arguments of a job.
func Split(arguments []string) (a Arguments) {
	for _, argument := range arguments {
		switch name, value, _ := strings.Cut(argument, "="); name {
		case FileFlag:
			a.File = value
		case TextFlag:
			a.Text = value
		case ExpansionFlag:
			a.Expansion = value
		case PlannerFlag:
			a.Planner, _ = strconv.Atoi(value) // a job with another value does not build
		default:
			a.Flags = append(a.Flags, argument)
		}
	}
	return a
}

// WithPlanner returns a copy of the arguments with another version of the planner, or with none for 0.
func WithPlanner(arguments []string, version int) []string {
	arguments = slices.DeleteFunc(slices.Clone(arguments), func(argument string) bool {
		return strings.HasPrefix(argument, PlannerFlag+"=")
	})
	if version == 0 {
		return arguments
	}
	return append(arguments, PlannerFlag+"="+strconv.Itoa(version))
}
