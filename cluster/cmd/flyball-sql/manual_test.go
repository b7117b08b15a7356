package main

import (
	"cmp"
	"compress/gzip"
	"encoding/csv"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/markdown"
	"github.com/flyball-stream/flyball/test/kit/port"
)

// TestTutorial follows docs/start/sql.md. A block of SQL is appended to the file that its first line names. A block
// without a language has lines that the commands before it print, or the program that keeps running.
func TestTutorial(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	local := strings.NewReplacer("localhost:8080", port.Reserve(t), "localhost:7400", port.Reserve(t))
	var running *process
	var command, out string
	var err error
	for _, b := range markdown.Blocks(t, root+"/docs/start/sql.md") {
		text := local.Replace(b.Text)
		if err != nil && !strings.Contains(text, program+": ") {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
		switch err = nil; {
		case strings.HasPrefix(text, "go install"): // see test/system/install
		case b.Language == "sql":
			u.append(strings.TrimSuffix(strings.Fields(text)[1], ","), text)
		case strings.Contains(text, "# keeps running"):
			running, out = u.start(strings.TrimPrefix(text, program)), ""
		case b.Language == "sh":
			var printed []byte
			printed, err = u.shell(text).CombinedOutput()
			command, out = text, string(printed)
			if err == nil && strings.Contains(text, "stop -http") {
				running.wait()
				running = nil
			}
		case running != nil:
			running.await(func() string {
				if strings.HasPrefix(command, "curl") { // its answer changes at a checkpoint
					printed, _ := u.shell(command).Output()
					out = string(printed)
				}
				return lacking(out+"\n"+running.said(), text)
			})
		case lacking(out, text) != "":
			t.Errorf("line %d: %s", b.Line, lacking(out, text))
		}
	}
	if err != nil {
		t.Errorf("%s: %v\n%s", command, err, out)
	}
}

// lacking describes the first line of want that got does not have. An ellipsis stands for any text.
func lacking(got, want string) string {
	for line := range strings.Lines(want) {
		pattern := strings.ReplaceAll(strings.Join(strings.Fields(regexp.QuoteMeta(line)), " +"), "…", ".*")
		if !regexp.MustCompile(`(?m)^ *` + pattern + ` *$`).MatchString(got) {
			return fmt.Sprintf("want %q in\n%s", line, got)
		}
	}
	return ""
}

func TestFlinkPage(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	scripts := markdown.Code(t, root+"/docs/reference/sql-flink.md", "sql")[1:] // the first is Flink's
	u.write("job.sql", strings.Join(scripts, ""))
	u.run(0, "plan job.sql")
}

func TestExample(t *testing.T) {
	t.Parallel()
	u, page := newUser(t), root+"/examples/sql/README.md"
	u.dir = root
	_, args, _ := strings.Cut(markdown.Code(t, page, "sh")[0], "bin/"+program)
	weights := map[string]int{}
	for line := range strings.Lines(u.run(0, args)) {
		weights["+"+line[1:]] += map[byte]int{'+': 1, '-': -1}[line[0]]
	}
	var got string
	for _, line := range slices.Sorted(maps.Keys(weights)) {
		got += strings.Repeat(line, weights[line])
	}
	want := worstHours(t)
	compareLines(t, "output", got, want)
	compareLines(t, "README.md", markdown.Code(t, page, "")[0], want)
}

// worstHours computes the result of the example with a loop.
func worstHours(t *testing.T) (lines string) {
	z, err := gzip.NewReader(strings.NewReader(read(t, root, "examples/flights/data/flights-sample.csv.gz")))
	must(t, err)
	flights, err := csv.NewReader(z).ReadAll()
	must(t, err)
	late, minutes := map[string]int{}, map[string]int{} // by "2001-01-01T00LAS"
	for _, f := range flights[1:] {
		if delay, _ := strconv.Atoi(f[1]); delay > 15 {
			late[f[0][:13]+f[3]]++
			minutes[f[0][:13]+f[3]] += delay
		}
	}
	worst := slices.SortedFunc(maps.Keys(late), func(a, b string) int {
		return cmp.Or(late[b]-late[a], cmp.Compare(a, b))
	})
	for i, k := range worst[:5] {
		lines += fmt.Sprintf("+ place=%d origin=%s hour='%s %s:00:00' late=%d minutes=%d\n",
			i+1, k[13:], k[:10], k[11:13], late[k], (2*minutes[k]+late[k])/(2*late[k]))
	}
	return lines
}
