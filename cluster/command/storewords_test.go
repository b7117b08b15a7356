package command

import (
	"cmp"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/kit/platform"
)

// A sharedDir gives each job its own directory, as a database gives it its own rows.
type sharedDir struct {
	blob.Store
	t    *testing.T
	path string
}

func (s sharedDir) ForJob(name string) (blob.Store, string) {
	name = cmp.Or(name, "none")
	return openTestDir(s.t, filepath.Join(s.path, name)), name
}

func openTestDir(t *testing.T, path string) blob.Store {
	u, _ := url.Parse(platform.FileURL(path))
	err := os.MkdirAll(path, 0o700)
	store, openErr := blob.OpenDir(u)
	if err := cmp.Or(err, openErr); err != nil {
		t.Fatal(err)
	}
	return store
}

// A storeUser runs commands with one kind of store. Each kind keeps its data below the same directory.
type storeUser struct {
	t       *testing.T
	scheme  string
	root    string
	flow    Options
	foreign *regexp.Regexp // words for other kinds
}

func (u *storeUser) flag(place string) string {
	if u.scheme == "file" {
		openTestDir(u.t, filepath.Join(u.root, place))
		return " -copies-url " + platform.FileURL(filepath.Join(u.root, place)) + " "
	}
	return " -copies-url " + u.scheme + "://host/" + place + " "
}

// anyURL matches URLs, which have the words that their user has chosen.
var anyURL = regexp.MustCompile(`\w+://\S*`)

func (u *storeUser) want(command string, code int, parts ...string) {
	u.t.Helper()
	open := func(at *url.URL) (blob.Store, error) {
		path := filepath.Join(u.root, at.Path)
		if at.Scheme == "postgres" {
			return sharedDir{openTestDir(u.t, path), u.t, path}, nil
		}
		return openTestDir(u.t, path), nil
	}
	o := u.flow
	o.Blobs = map[string]blob.Opener{"s3": open, "postgres": open, "other": open}
	got := try(u.t, nil, o, command)
	text := got.stdout + got.stderr
	if word := u.foreign.FindString(anyURL.ReplaceAllString(text, "")); word != "" {
		u.t.Errorf("%s: got the word %q in:\n%s", command, word, text)
	}
	for _, part := range append(parts, "") {
		if got.code != code || !strings.Contains(text, part) {
			u.t.Fatalf("%s: exit code %d, want %d and %q in:\n%s", command, got.code, code, part, text)
		}
	}
}

// damage overwrites the files in the directories of the store that have a name.
func (u *storeUser) damage(name string) {
	for path := range filesBelow(u.t, u.root) {
		if filepath.Base(filepath.Dir(path)) == name {
			if err := os.WriteFile(path, []byte("damage"), 0o600); err != nil {
				u.t.Fatal(err)
			}
		}
	}
}

// TestMessagesNameTheStore makes the usual mistakes with each kind of store, and follows the remedies.
func TestMessagesNameTheStore(t *testing.T) {
	const ofBuckets = "bucket|object|prefix|lifecycle"
	other := Options{Flows: []*dataflow.Flow{
		dataflow.Define("other", dataflow.AtLeastOnce, func(g *dataflow.Graph, _ struct{}) {
			file.WriteJSON(gen.Sequence(g, "numbers", 3), "out", "-")
		}),
	}}
	for _, c := range []struct{ scheme, name, entry, elsewhere, foreign string }{
		{"s3", "the bucket", "the object", "name a new prefix", "PostgreSQL|database"},
		{"file", "the directory of -copies-url", "the file", "name a new directory", ofBuckets + "|database"},
		{"postgres", "PostgreSQL", "that entry of the table flyball_blobs", "choose another job name (-job", ofBuckets},
		{"other", "the checkpoint store", "that entry", "name an empty store", ofBuckets + "|database"},
	} {
		t.Run(c.scheme, func(t *testing.T) {
			u := &storeUser{t, c.scheme, t.TempDir(), halves(nil), regexp.MustCompile(c.foreign)}
			store, state := u.flag("a")+"-job a ", t.TempDir()
			run := "run -interval -1s -retain 1 -out " + t.TempDir()
			u.want("plan -out "+t.TempDir()+store, ExitOK, "state in "+c.name+": none yet")
			u.want("checkpoints list"+store, ExitFailure, "holds no checkpoints")

			u.flow = halves(make(chan os.Signal, 2)) // it stops in the middle
			u.want(run+store+"-state "+state, ExitOK)
			u.flow = halves(nil)
			u.want("checkpoints keep"+store+"1 june", ExitUsage, "only the flow itself")
			u.want("checkpoints delete -force"+store+"1", ExitFailure, "to start over, "+c.elsewhere)
			u.want("checkpoints keep -state "+state+" 1 june", ExitOK)
			u.want(run+store+"-state "+state, ExitOK)

			u.damage("savepoints")
			if c.scheme == "postgres" {
				u.want(run+store, ExitFailure, "restore "+c.entry, "(checkpoints delete -force 1, with -copies-url")
			} else {
				u.want(run+store, ExitFailure, "restore "+c.entry, "without the savepoint, delete "+c.scheme)
			}
			u.want("checkpoints delete -force"+store+"1", ExitOK, "is deleted from "+c.name)
			u.want(run+store, ExitOK, "to start over, also "+c.elsewhere)

			u.flow = other
			u.want("run"+store, ExitFailure, `not of "other"; `+c.elsewhere)
			u.want("run"+u.flag("b")+"-job a", ExitOK, "read 3 records")
			if c.scheme == "postgres" {
				u.want("run"+u.flag("a")+"-job b", ExitOK, "read 3 records")
			}

			u.flow = halves(nil)
			u.damage("checkpoints")
			u.want(run+store, ExitFailure, "is damaged", "restore "+c.entry)
		})
	}
}

// TestLeavingAStore follows the warning of a run that goes on without its store.
func TestLeavingAStore(t *testing.T) {
	u := &storeUser{t, "file", t.TempDir(), halves(make(chan os.Signal, 2)), regexp.MustCompile("bucket")}
	run := "run -interval -1s -out " + t.TempDir() + " -state " + t.TempDir()
	u.want(run+u.flag("a"), ExitOK)

	u.flow = halves(nil)
	u.want(run, ExitOK, "or delete the files there", "Do not run forget")
	if err := os.RemoveAll(filepath.Join(u.root, "a")); err != nil {
		t.Fatal(err)
	}
	u.want("checkpoints list"+u.flag("a"), ExitFailure, "holds no checkpoints")
}
