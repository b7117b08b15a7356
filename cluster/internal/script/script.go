// Package script finds the script among the arguments of a job. It travels as two of them, so nodes need no file, a
// changed text is a changed job, and it is hidden wherever flags are.
package script

import "strings"

// The names of the arguments. They are stored, and no parameter of a flow in Go can have them.
const (
	FileFlag = "flyball.script-file"
	TextFlag = "flyball.script"
	// ExpansionFlag has the script with the declarations that it imports. Other scripts have no such argument.
	ExpansionFlag = "flyball.script-expansion"
)

// Arguments are the arguments of a job.
type Arguments struct {
	File, Text string   // of its script; empty if it has none
	Expansion  string   // see ExpansionFlag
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
		default:
			a.Flags = append(a.Flags, argument)
		}
	}
	return a
}
