// Package command (engine only; do not import) implements the command line of programs that link flows.
//
//   - [Options] configure a program, and [Run] executes a command line.
//   - A [Command] is a command that a program or a connector adds.
//
// Where to look in the package:
//
//   - app.go lists the commands. Most of them have a file with their name; cluster.go has the commands that send a
//     request to a cluster or to a running program.
//   - param.go converts a struct to flags, environment variables and lines of help texts. This serves the parameters of
//     flows, the settings of all programs (settings.go) and the flags of single commands.
//   - help.go has the first screen of -help, and the groups of flags and commands.
//   - names.go keeps new flags from taking the names of a flow's parameters.
//   - run.go runs a flow for the command line, and embed.go for a service. Both use package runner.
//   - console.go lets messages and the progress line share the terminal. Messages are text or JSON records
//     (messages.go).
//   - examples.txt has the examples of the help texts, and output.txt the output of commands.
//
// Package cluster documents the commands and their guarantees, and is how users reach this package:
//
//	func main() { os.Exit(command.Main(command.Options{Flows: []*dataflow.Flow{Late}})) }
//
// Package runner runs the flow, package api serves -http, and package report draws pages and pictures.
package command
