package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

var (
	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan    = regexp.MustCompile("`[^`\n]*`")
	link        = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
)

// TestLinks follows each relative link of each Markdown file.
func TestLinks(t *testing.T) {
	links, broken := checkLinks(t, os.DirFS(root))
	for _, b := range broken {
		t.Error(b)
	}
	if links < 100 {
		t.Errorf("found %d links, want 100 or more", links)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	_, got := checkLinks(t, fstest.MapFS{
		"a.md": {Data: []byte("# Top\n[1](d/b.md#the-why-command) [2](#top) [3](https://example.com) `f[T](x)`\n" +
			"[4](d/b.md#comment) ![5](d/c.svg) [6](#bottom)\n")},
		"d/b.md": {Data: []byte("## The `why` command\n```sh\n# comment\nf[T](x)\n```\n[7](../a.md) [8](a.md)\n")},
	})
	want := []string{
		"a.md: d/b.md#comment: no such heading", "a.md: d/c.svg: no such file", "a.md: #bottom: no such heading",
		"d/b.md: a.md: no such file",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// checkLinks returns the number of relative links, and a line for each broken one.
func checkLinks(t *testing.T, tree fs.FS) (links int, broken []string) {
	err := fs.WalkDir(tree, ".", func(page string, entry fs.DirEntry, err error) error {
		if slices.Contains([]string{".git", "bin", "out"}, page) && entry.IsDir() {
			return fs.SkipDir
		}
		if path.Base(page) == "node_modules" {
			return fs.SkipDir
		}
		if err != nil || path.Ext(page) != ".md" {
			return err
		}
		text, err := fs.ReadFile(tree, page)
		for _, m := range link.FindAllSubmatch(codeSpan.ReplaceAll(codeBlock.ReplaceAll(text, nil), nil), -1) {
			target := string(m[1])
			if strings.Contains(target, "://") {
				continue
			}
			links++
			if problem := follow(tree, page, target); problem != "" {
				broken = append(broken, fmt.Sprintf("%s: %s: %s", page, target, problem))
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return links, broken
}

// follow returns the problem with a link on a page, or "".
func follow(tree fs.FS, page, target string) string {
	file, anchor, _ := strings.Cut(target, "#")
	if file != "" {
		page = path.Join(path.Dir(page), file)
	}
	if _, err := fs.Stat(tree, page); err != nil {
		return "no such file"
	}
	if anchor == "" {
		return ""
	}
	text, err := fs.ReadFile(tree, page)
	if err != nil {
		return err.Error()
	}
	for _, m := range heading.FindAllSubmatch(codeBlock.ReplaceAll(text, nil), -1) {
		// GitHub makes an anchor of a heading in this way.
		if anchor == strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(string(m[1])), ""), " ", "-") {
			return ""
		}
	}
	return "no such heading"
}
