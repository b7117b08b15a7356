package manual

import (
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/markdown"
)

// pages returns the paths of all pages below docs, without the index.
func pages(t *testing.T) []string {
	all, err := fs.Glob(os.DirFS(root+"/docs"), "*/*.md")
	if err != nil || len(all) == 0 {
		t.Fatalf("found %d pages: %v", len(all), err)
	}
	return all
}

// listenRecipe goes on from start/keep.md, so it has no program, and the tests of flyball-sql follow it.
const listenRecipe = "recipes/listen.md"

// transferGuide is about flyball-transfer, so it has no program of its own.
const transferGuide = "guides/transfer.md"

// lessons returns the blocks that tests follow, by page: those that need servers, or the others.
func lessons(t *testing.T, servers bool) map[string][]markdown.Block {
	found := map[string][]markdown.Block{}
	for _, page := range pages(t) {
		blocks := markdown.Blocks(t, root+"/docs/"+page)
		switch part, _, _ := strings.Cut(page, "/"); {
		case page == "start/install.md", page == "start/sql.md", page == "start/keep.md": // see install and flyball-sql
			continue
		case page == listenRecipe, page == transferGuide:
			continue
		case page == "start/cluster.md": // goes on from the first flow
			continue
		case page == "start/first-flow.md":
			blocks = append(blocks, markdown.Blocks(t, root+"/docs/start/cluster.md")...)
		case part == "connectors":
			blocks = slices.DeleteFunc(blocks, func(b markdown.Block) bool { return b.Section != "Quick start" })
		case part != "start" && part != "guides" && part != "recipes":
			continue
		}
		needsServers := slices.ContainsFunc(blocks, func(b markdown.Block) bool {
			return strings.Contains(b.Text, "docker compose") || strings.Contains(b.Text, "go get github.com/flyball")
		})
		if len(blocks) > 0 && needsServers == servers {
			found[page] = blocks
		}
	}
	return found
}

// TestPagesTeach checks that each concept has a picture, and each guide and recipe a program.
func TestPagesTeach(t *testing.T) {
	alone, withServers := lessons(t, false), lessons(t, true)
	isProgram := func(b markdown.Block) bool {
		return strings.Contains(b.Text, "package main\n") || b.Language == "sql" && b.File != ""
	}
	for _, page := range pages(t) {
		switch part, _, _ := strings.Cut(page, "/"); part {
		case "concepts":
			if !strings.Contains(read(t, root+"/docs/"+page), "\n![") {
				t.Errorf("docs/%s has no picture", page)
			}
		case "guides", "recipes":
			isExempt := page == listenRecipe || page == transferGuide
			if !isExempt && !slices.ContainsFunc(append(alone[page], withServers[page]...), isProgram) {
				t.Errorf("docs/%s has no whole program", page)
			}
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	index := read(t, root+"/docs/README.md")
	for _, page := range pages(t) {
		if !strings.Contains(index, "]("+page+")") {
			t.Errorf("docs/README.md has no link to %s", page)
		}
	}
}
