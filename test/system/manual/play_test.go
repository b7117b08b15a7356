//go:build (system || servers) && linux

package manual

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/markdown"
	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/program"
)

// marker begins the line that the script prints before each sh block. The block's place follows.
const marker = "\x1e"

// prelude ends the script at a command that fails, unless the page says so. Status 137 comes from waiting for a process
// that was killed. SIGTERM says that the test has died, and ends the script's process group.
//
// The workspace stands for go get, go mod tidy and the versions of go install, which package install tests.
const prelude = `trap '[[ $? = 137 ]] || { echo "failed: $BASH_COMMAND"; exit 1; }' ERR
trap 'kill -9 0' TERM
go() {
	case $* in
	'get '*) shift; command go list "${@%@*}" >/dev/null ;;
	'install '*@main) GOBIN=$PWD/bin command go install "${2%@*}" && PATH=$PWD/bin:$PATH ;;
	'mod tidy') ;;
	*) command go "$@" ;;
	esac
}
`

// finding matches an entry that a flow logs only if it runs for some seconds, as it may on a busy machine.
var finding = regexp.MustCompile(`(?m)^.*\bWARN\b.*\bfinding\b.*\n`)

// A reader follows pages of the manual in an empty directory.
type reader struct {
	allModules bool     // the page's workspace has all modules of the checkout, and not only the root
	setup      string   // commands before those of the pages
	local      []string // pairs of a text on the pages and its replacement, such as the address of a server
}

// play gives the commands of some blocks, and compares what they print with the blocks of output.
func (r reader) play(t *testing.T, blocks []markdown.Block) {
	r.localize(t, blocks)
	dir := t.TempDir()
	clone, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(clone, filepath.Join(dir, "flyball")); err != nil {
		t.Fatal(err)
	}
	commands := script(t, blocks)
	if !strings.Contains(commands, "go mod init") {
		commands = r.newModule(t, dir) + commands
	}
	printed := map[string]string{} // by the place of the block
	for _, part := range strings.Split(bash(t, dir, prelude+r.setup+commands), marker)[1:] {
		place, text, _ := strings.Cut(part, "\n")
		printed[place] = finding.ReplaceAllString(text, "")
	}

	compared := 0
	for i, b := range blocks {
		if b.Language != "" {
			continue
		}
		compared++
		if got := printed[blocks[max(i-1, 0)].Place()]; !matches(b.Text, got) {
			t.Errorf("%s shows\n%s\nbut the commands print\n%s", b.Place(), b.Text, got)
		}
	}
	if compared == 0 {
		t.Error("the page shows no output")
	}
}

// newModule prepares a directory below dir for a page that does not make its own module. It returns the commands that
// make the module there, in a workspace with the checkout.
func (r reader) newModule(t *testing.T, dir string) string {
	const commands = "cd flow\ngo mod init example.com/flow\n"
	module := filepath.Join(dir, "flow")
	if err := os.Mkdir(module, 0o777); err != nil {
		t.Fatal(err)
	}
	if !r.allModules {
		return commands + "go work init . ../flyball\n"
	}
	if err := program.CopyWorkspace(module); err != nil {
		t.Fatal(err)
	}
	return commands + "go work use .\n"
}

// ownAddress matches the addresses at which the programs of the manual listen.
var ownAddress = regexp.MustCompile(`(127\.0\.0\.1|localhost):(74|80)\d\d\b`)

// localize replaces the addresses in the blocks.
func (r reader) localize(t *testing.T, blocks []markdown.Block) {
	free := map[string]string{}
	for i, b := range blocks {
		text := strings.NewReplacer(r.local...).Replace(b.Text)
		blocks[i].Text = ownAddress.ReplaceAllStringFunc(text, func(address string) string {
			if free[address] == "" {
				free[address] = port.Reserve(t)
			}
			return free[address]
		})
	}
}

// failing matches a command that the page expects to fail.
var failing = regexp.MustCompile(`(?m)^(.*?) +# fails.*$`)

// script returns the commands that a reader of the blocks would give.
func script(t *testing.T, blocks []markdown.Block) (text string) {
	files := map[string]string{}
	for _, b := range blocks {
		name := cmp.Or(b.File, "main.go")
		switch {
		case b.Language == "":
			continue
		case b.Language == "sh":
			commands := failing.ReplaceAllString(b.Text, "if $1; then echo 'has not failed'; exit 1; fi")
			text += fmt.Sprintf("echo '%s%s'\n%s", marker, b.Place(), commands)
			continue
		case b.Language == "diff":
			files[name] = patch(t, files[name], b)
		case b.Language == "go" || b.File != "":
			files[name] = b.Text
		default:
			t.Fatalf("%s: a block of %s needs the name of its file", b.Place(), b.Language)
		}
		text += fmt.Sprintf("mkdir -p %s\ncat >%s <<'EOF'\n%sEOF\n", filepath.Dir(name), name, files[name])
	}
	return text
}

// patch applies a diff block. Lines with @@ separate its hunks.
func patch(t *testing.T, file string, diff markdown.Block) string {
	for hunk := range strings.SplitSeq(diff.Text, "@@\n") {
		var before, after string
		for line := range strings.Lines(hunk) {
			text := cmp.Or(line[1:], "\n")
			if line[0] != '+' {
				before += text
			}
			if line[0] != '-' {
				after += text
			}
		}
		if n := strings.Count(file, before); n != 1 {
			t.Fatalf("%s: the file has these lines %d times, want once:\n%s", diff.Place(), n, before)
		}
		file = strings.Replace(file, before, after, 1)
	}
	return file
}

// bash runs a script and returns its output. It leaves no process behind.
func bash(t *testing.T, dir, script string) string {
	// The pages' loops wait without a limit. Most of this time is for compiling with an empty cache.
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	out, err := os.Create(filepath.Join(dir, "output")) // a pipe would be held open by processes in the background
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, out, out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	cmd.Env = slices.DeleteFunc(cmd.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "FLYBALL_") || strings.HasPrefix(v, "GOWORK=")
	})
	// Programs link faster without debugging information.
	cmd.Env = append(cmd.Env, "LC_ALL=C", "GOFLAGS="+os.Getenv("GOFLAGS")+" -ldflags=-s")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	err = cmd.Wait()
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)

	printed := read(t, out.Name())
	if err != nil {
		logs, _ := filepath.Glob(filepath.Join(dir, "*", "*.log"))
		for _, log := range logs {
			t.Logf("%s:\n%s", filepath.Base(log), read(t, log))
		}
		t.Fatalf("the commands ended with %v:\n%s", err, printed)
	}
	return printed
}

// matches reports whether printed has the lines that the manual shows, and no others.
func matches(shown, printed string) bool {
	return slices.EqualFunc(slices.Collect(strings.Lines(shown)), slices.Collect(strings.Lines(printed)),
		func(want, got string) bool {
			pattern := strings.ReplaceAll(regexp.QuoteMeta(squeeze(want)), "…", ".*")
			return regexp.MustCompile("^" + pattern + "$").MatchString(squeeze(got))
		})
}

func squeeze(line string) string { return strings.Join(strings.Fields(line), " ") }

func TestMatches(t *testing.T) {
	const printed = "one   1\ntwo 22\n"
	for shown, want := range map[string]bool{
		"one 1\ntwo 22\n": true, "one …\n…2\n": true, "two 22\none 1\n": false, "one 1\n": false,
		"one 1\ntwo 2\n": false, "…\n": false, "one 1\ntwo 22\n…\n": false,
	} {
		if got := matches(shown, printed); got != want {
			t.Errorf("matches(%q): got %v, want %v", shown, got, want)
		}
	}
}
