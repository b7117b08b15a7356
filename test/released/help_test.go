//go:build system

package released

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A command is a program and its sub-commands, with the flags that its help text lists.
type command struct {
	words string
	flags []listedFlag
}

// A listedFlag has the placeholder of its value as its kind, and "" if it takes none.
type listedFlag struct{ name, kind string }

// Lines of help texts.
var (
	commandLineOfHelp = regexp.MustCompile(`^ {3,5}([a-z]+)(?:  |$)`)
	flagLineOfHelp    = regexp.MustCompile(`^   -([a-z][a-z.-]*)(?: ([a-z]+))?(?:  |$)`)
	groupLineOfHelp   = regexp.MustCompile(`^   ([A-Z]\w+)\b.*:$`)
)

// listCommands reads the help texts of the programs. The program suite stands for Flyball's own commands and flags,
// and the others for those of connectors and of flyball-transfer.
func listCommands(t *testing.T) (all []command) {
	t.Helper()
	todo := []string{
		"suite", "second plan", "second kafka", "third plan", "sixth plan",
		"flyball-transfer up", "flyball-transfer down",
	}
	_, common := readHelp(t, "suite")
	_, own := readHelp(t, "flyball-transfer")
	for _, name := range own {
		if !slices.Contains(common, name) && name != "up" && name != "down" {
			todo = append(todo, "flyball-transfer "+name)
		}
	}

	for ; len(todo) > 0; todo = todo[1:] {
		c, below := readHelp(t, todo[0])
		all = append(all, c)
		switch c.words {
		case "flyball-transfer up", "flyball-transfer down": // programs with all common commands
			continue
		case "suite submit":
			below = []string{"numbers"}
		}
		for _, name := range below {
			todo = append(todo, c.words+" "+name)
		}
	}
	return all
}

// readHelp returns a command and the names of those below it.
func readHelp(t *testing.T, words string) (c command, below []string) {
	t.Helper()
	c.words = words
	isIgnored := func(group string) bool {
		if strings.HasPrefix(words, "suite") {
			return group == "Flow"
		}
		return !slices.Contains([]string{"", "Flow", "Plan", "Cluster"}, group)
	}
	text := withFlags(t, words, "-help").run(t)
	if strings.Contains(text, "help flags") { // the first screen of a program
		text = withFlags(t, words+" help commands").run(t) + withFlags(t, words+" help flags").run(t)
	}
	section, group := "", ""
	for line := range strings.SplitSeq(text, "\n") {
		if line != "" && line[0] != ' ' {
			section, group = line, ""
		} else if m := groupLineOfHelp.FindStringSubmatch(line); m != nil {
			group = m[1]
		} else if m := commandLineOfHelp.FindStringSubmatch(line); m != nil && section == "COMMANDS:" {
			below = append(below, m[1])
		} else if m := flagLineOfHelp.FindStringSubmatch(line); m != nil && strings.HasSuffix(section, "OPTIONS:") &&
			!isIgnored(group) {
			c.flags = append(c.flags, listedFlag{m[1], m[2]})
		}
	}
	return c, below
}

// samples has values for each kind of flag. A flag takes one of them, or lists its choices.
var samples = map[string][]string{
	"duration": {"3s"}, "int": {"2"}, "number": {"0.5"}, "time": {"2026-01-02"},
	"string": {"x", "numbers"}, "strings": {"x"}, "value": {"512MiB", "env:SECRET", "3s"},
}

// choices matches the refusal of a flag that takes some words only.
var choices = regexp.MustCompile(`want ((?:\w+, )*\w+) or (\w+)`)

// rows returns the lines of flags.txt for a command.
func (c command) rows(t *testing.T) []string {
	t.Helper()
	rows := []string{c.words}
	for _, f := range c.flags {
		for _, arg := range c.arguments(t, f) {
			rows = append(rows, c.words+" "+arg)
		}
	}
	return rows
}

// arguments returns a flag with each of its choices, or with a value that it takes.
func (c command) arguments(t *testing.T, f listedFlag) (args []string) {
	t.Helper()
	if f.kind == "" {
		return []string{"-" + f.name}
	}
	for _, value := range samples[f.kind] {
		said := refusal(t, withFlags(t, c.words, "-"+f.name+"="+value))
		if strings.Contains(said, unheard) {
			return []string{"-" + f.name + "=" + value}
		}
		if m := choices.FindStringSubmatch(said); m != nil && f.kind == "string" {
			for _, choice := range append(strings.Split(m[1], ", "), m[2]) {
				args = append(args, "-"+f.name+"="+choice)
			}
			return args
		}
	}
	t.Fatalf("%s -%s takes no sample of a %s; add one to samples", c.words, f.name, f.kind)
	return nil
}

// listVariables returns the lines of env.txt for the variables of flags that refuse a value.
func listVariables(t *testing.T, commands []command) (rows []string) {
	t.Helper()
	tried := map[string]bool{}
	for _, c := range commands {
		words := strings.Fields(c.words)
		reader := words[:min(2, len(words))] // the commands of a reader share their variables
		switch {
		case c.words == "suite node": // it reads them when it acts, and cannot with this directory
			words = append(words, "-data", "/dev/null/no")
		case words[0] == "suite":
			reader, words = words[:1], []string{"suite", "plan", "-flow", "numbers"}
		case c.words == "second plan", c.words == "third plan", c.words == "sixth plan":
			words = append(words, "-flow", "connectors")
		default:
			words = append(words, unheard)
		}
		for _, f := range c.flags {
			for _, prefix := range []string{"FLYBALL_", "FLYBALL__", "FLYBALL_PARAM__"} {
				name := prefix + strings.ToUpper(strings.ReplaceAll(f.name, "-", "_"))
				if key := strings.Join(reader, " ") + " " + name; !tried[key] {
					tried[key] = true
					p := commandLine(t, words...).with(name + "=no").start(t)
					if p.says(name + "=") {
						rows = append(rows, name+" no "+name+" "+strings.Join(words, " "))
					}
					p.code(t)
				}
			}
		}
	}
	return rows
}
