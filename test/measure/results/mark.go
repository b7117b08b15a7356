package main

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
)

// A mark says that a section is done, and how it was measured.
type mark struct {
	Code            string // a hash
	Commit, Machine string
	Command         string
	Seconds         float64
	Others          float64 // CPUs that other processes have used, on average
}

// readMark returns the mark of a section. It is zero if the section is not done.
func (v survey) readMark(name string) (m mark) {
	if text, err := os.ReadFile(v.path(name, "done.json")); err != nil || json.Unmarshal(text, &m) != nil {
		return mark{}
	}
	return m
}

func (v survey) writeMark(name string, m mark) error {
	text, err := json.MarshalIndent(m, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(v.path(name, "done.json"), text, 0o666)
}

// newMark describes the code and the machine. The code keeps the commit at which it was measured first, while that
// is an ancestor of HEAD.
func (v survey) newMark() (mark, error) {
	head, headErr := git("rev-parse", "--short=8", "HEAD")
	tree, treeErr := git("ls-tree", "-r", "--format=%(objectname) %(path)", "HEAD")
	status, err := git("status", "--porcelain", "--no-renames", "--untracked-files=all")
	if err := cmp.Or(headErr, treeErr, err); err != nil {
		return mark{}, err
	}
	if changed := codeLines(status); changed != "" && !v.quick {
		return mark{}, fmt.Errorf("results name their commit, so commit this code first:\n%s", changed)
	}
	m := mark{Code: fmt.Sprintf("%x", sha256.Sum256([]byte(codeLines(tree)))), Commit: head, Machine: machine()}
	done, _ := os.ReadDir(v.path()) // there may be none
	for _, dir := range done {
		if old := v.readMark(dir.Name()); old.Code == m.Code {
			if _, err := git("merge-base", "--is-ancestor", old.Commit, "HEAD"); err == nil {
				m.Commit = old.Commit
			}
		}
	}
	return m, nil
}

// checkCode returns an error if the code is no longer that of a mark.
func (v survey) checkCode(m mark) error {
	now, err := v.newMark()
	if err == nil && now.Code != m.Code && !v.quick {
		return errors.New("the code has changed since the start")
	}
	return err
}

var (
	noCode = regexp.MustCompile(`\.(md|svg)$|_test\.go$|/testdata/|^docs/|` +
		`^test/(check|inspect|lake|language|released|system|measure/results)/`)
	measuring = regexp.MustCompile(`^(test/measure/bench/.*|test/system/e2e/failover|test/queues/.*|` +
		`cluster/cmd/flyball-sql/keep_speed|cluster/cmd/flyball-transfer/judge)_test\.go$`)
)

// codeLines returns the lines that are about code. Each has a word and a path.
func codeLines(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		_, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		if path = strings.Trim(path, ` "`); !noCode.MatchString(path) || measuring.MatchString(path) {
			fmt.Fprintln(&b, strings.TrimSpace(line))
		}
	}
	return b.String()
}

func git(args ...string) (string, error) {
	out, err := exec.Command("git", args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// machine describes the CPU and Go. The numbers identify a CPU whose name a virtual machine has shortened.
func machine() string {
	info, _ := os.ReadFile("/proc/cpuinfo") // only Linux has it
	field := func(name string) string {
		if found := regexp.MustCompile(`(?m)^` + name + `\s*: (.*)`).FindSubmatch(info); found != nil {
			return string(found[1])
		}
		return "unknown"
	}
	return fmt.Sprintf("%d CPUs, %s (family %s, model %s), %s/%s, %s", runtime.NumCPU(), field("model name"),
		field("cpu family"), field("model"), runtime.GOOS, runtime.GOARCH, runtime.Version())
}
