package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func marked(name, text string) string {
	return "<!-- results:" + name + " -->\n\n" + text + "\n\n<!-- /results -->\n"
}

func read(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, []byte(text), 0o666)); err != nil {
		t.Fatal(err)
	}
}

func commit(t *testing.T) {
	t.Helper()
	for _, args := range []string{"init", "add .", "-c user.name=a -c user.email=a@b commit --no-gpg-sign -m a"} {
		if _, err := git(strings.Fields(args)...); err != nil {
			t.Fatal(err)
		}
	}
}

// TestResume follows two sections through changes of a repository. Section a fails until there is a README.
func TestResume(t *testing.T) {
	t.Chdir(t.TempDir())
	const command, page = `printf %s >>out/ran && printf '| x |\n|---|\n| 1 |\n'`, tablesPage
	two := []section{
		{"a", 1, command + " && test -e README.md", "a", "A", "", tables}, {"b", 1, command, "b", "B", "", tables},
	}
	run := func(v survey, want string, fails bool, onPage string) {
		t.Helper()
		write(t, "out/ran", "")
		v.log = io.Discard
		if err := v.run(two); read("out/ran") != want || fails != (err != nil) {
			t.Fatalf("ran %q with the error %v, want %q", read("out/ran"), err, want)
		}
		if !strings.Contains(read(page), onPage) {
			t.Fatalf("the page lacks %q:\n%s", onPage, read(page))
		}
	}
	write(t, ".gitignore", "out")
	write(t, page, marked("machine", "")+marked("a", "old")+marked("b", "old"))
	commit(t)
	run(survey{}, "ab", true, ": b.\n- The other tables")

	for _, path := range []string{"README.md", "x/x_test.go", "test/released/x.go", "test/measure/results/x.go"} {
		write(t, path, "")
	}
	commit(t)
	run(survey{}, "a", false, "All tables were measured")
	run(survey{}, "", false, read(page))
	run(survey{again: true}, "ab", false, "| 1 |")
	two[1].full = "c"
	run(survey{}, "c", false, "printf c")

	for _, path := range []string{"x/x.go", "test/measure/bench/x_test.go"} {
		write(t, path, "")
		run(survey{}, "", true, read(page))
		run(survey{quick: true}, "AB", false, read(page))
		commit(t)
		run(survey{}, "ac", false, "All tables were measured")
	}
	two[0].command += " && echo >x/x.go"
	run(survey{}, "a", true, read(page))
}

// TestSplice checks that only the named part changes, and that a lost marker costs no prose.
func TestSplice(t *testing.T) {
	page := func(a string) string { return "old\n" + marked("a", a) + "prose\n" + marked("a-b", "old") }
	if got, err := splice(page("old"), "a", "$1"); err != nil || got != page("$1") {
		t.Errorf("got %q, error %v", got, err)
	}
	for _, lost := range []string{"<!-- results:a -->", "<!-- /results -->"} {
		if _, err := splice(strings.Replace(page("old"), lost, "", 1), "a", "new"); err == nil {
			t.Errorf("no error without %s", lost)
		}
	}
}

// TestPage checks that the page has a part for each section, and one for the machines.
func TestPage(t *testing.T) {
	for _, s := range sections {
		for _, name := range []string{s.name, "machine"} {
			if _, err := splice(read("README.md"), name, ""); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestFlinkDigest(t *testing.T) {
	table := func(ratio string) string {
		return heading("query", "ratio") + row("generator", "1.0") + row("q5", ratio) + "\n"
	}
	var got []string
	for _, d := range flinkChart(flinkDigest("progress\n" + table("0.4") + table("0.6"))).Dots {
		got = append(got, fmt.Sprint(d.Label, " ", d.Mid))
	}
	if want := []string{"q5 long 0.4", "q5 short 0.6"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWithoutMeans(t *testing.T) {
	first := heading("load", "operator", "ratio") + row("50 %", "running", "0.55 †")
	second := row("70 %", "running", "0.82")
	got := withoutMeans(tables)(first + row("50 %", "**mean of 2**", "**0.85**") + second)
	if want := first + second + "\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestQueuesDigest(t *testing.T) {
	got := queuesDigest(`
		x_test.go:1: mqtt: flow 40000/s, bare 20000/s
		x_test.go:1: mqtt: flow 66000/s, bare 22000/s
		x_test.go:1: redis: flow 88000/s, bare 80000/s
		x_test.go:1: redis: flow 120000/s, bare 100000/s`)
	want := "| Mosquitto | 53 (40 – 66) | 2.50 (2.00 – 3.00) |\n| Redis | 104 (88 – 120) | 1.15 (1.10 – 1.20) † |\n"
	if !strings.HasSuffix(got, "---|\n"+want) {
		t.Errorf("got\n%swant the rows\n%s", got, want)
	}
}
