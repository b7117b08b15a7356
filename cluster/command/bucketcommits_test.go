package command

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	apiserver "github.com/flyball-stream/flyball/cluster/internal/api"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A cheapStore also gets the commits between checkpoints, as PostgreSQL does.
type cheapStore struct{ blob.Store }

func (cheapStore) CommitCost() operator.CommitCost { return operator.Cheap }

// A wordFeed is a source of the words that a test sends, and its own reader.
type wordFeed chan string

func (wordFeed) Splits(context.Context) ([]operator.Split, error) {
	return []operator.Split{{ID: "all"}}, nil
}

func (wordFeed) Grows() bool      { return false }
func (wordFeed) Replayable() bool { return true }
func (wordFeed) Offset() []byte   { return nil }
func (wordFeed) Close() error     { return nil }

func (f wordFeed) Open(context.Context, operator.Split, []byte) (dataflow.Reader[string], error) {
	return f, nil
}

func (f wordFeed) Read(ctx context.Context, in *operator.Intake[string]) error {
	select {
	case word := <-f:
		in.Append(word, operator.MinTimestamp)
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A wordServer is a program that only serves a table of words. Its buckets take commits.
type wordServer struct {
	Options
	feed wordFeed
}

func newWordServer() wordServer {
	feed := make(wordFeed)
	flow := dataflow.Define("words", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		byWord := dataflow.KeyBy(dataflow.Read(g, "in", feed), "by", strings.Clone)
		dataflow.Serve(dataflow.Upsert(byWord, "rows", func(s string) (string, bool) { return s, true }), "words")
	})
	open := func(u *url.URL) (blob.Store, error) {
		s, err := blob.OpenDir(u)
		return cheapStore{s}, err
	}
	return wordServer{Options{Flows: []*dataflow.Flow{flow}, Blobs: map[string]blob.Opener{"file": open}}, feed}
}

// start runs the flow until the test ends, and returns its address.
func (w wordServer) start(t *testing.T, flags string) string {
	stderr, code, o := &buffer{news: make(chan struct{}, 1)}, make(chan int), w.Options
	o.Stdout, o.Stderr, o.Env = io.Discard, stderr, func(string) string { return "" }
	o.Args = strings.Fields("prog -http 127.0.0.1:0 -interval 1h -latency 50ms " + flags)
	go func() { code <- Run(t.Context(), o) }()
	t.Cleanup(func() { <-code })
	return stderr.await(t, regexp.MustCompile(`table words at http://([^/]+)/`))[1]
}

// commit sends a word, and waits until the table shows it. It returns the number of the commit.
func (w wordServer) commit(t *testing.T, address, word string) string {
	w.feed <- word
	for {
		answer, err := http.Get("http://" + address + "/tables/words/" + word)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode == http.StatusOK {
			return answer.Header.Get(apiserver.CheckpointHeader)
		}
	}
}

// want runs a command, and returns its standard output.
func (w wordServer) want(t *testing.T, command string, code int, want string) string {
	t.Helper()
	got := try(t, nil, w.Options, command)
	if got.code != code || !strings.Contains(got.stdout+got.stderr, want) {
		t.Fatalf("%s: exit code %d, want %d and %q in:\n%s%s", command, got.code, code, want, got.stdout, got.stderr)
	}
	return got.stdout
}

// TestCommitsInBucket copies a bucket as a kill would leave it. Commands must show each word that a reader has seen.
func TestCommitsInBucket(t *testing.T) {
	w, words := newWordServer(), []string{"ash", "birch", "cedar", "elm"}
	running, bucket, state := t.TempDir(), t.TempDir(), t.TempDir()
	live := " -copies-url file://" + running + " -state " + state
	address := w.start(t, live)
	for _, word := range words {
		w.commit(t, address, word)
	}
	if err := os.CopyFS(bucket, os.DirFS(running)); err != nil {
		t.Fatal(err)
	}
	flag, before := " -copies-url file://"+bucket+" ", filesBelow(t, bucket)

	list := func(flag string) []checkpoint {
		var l struct{ Checkpoints []checkpoint }
		if err := json.Unmarshal([]byte(w.want(t, "checkpoints list -o json"+flag, ExitOK, "")), &l); err != nil {
			t.Fatal(err)
		}
		return l.Checkpoints
	}
	wantWords := func(dump string, want []string) {
		t.Helper()
		got := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !strings.Contains(dump, word) })
		if !slices.Equal(got, want) {
			t.Errorf("got the words %q, want %q", got, want)
		}
	}
	wantWords(w.want(t, "checkpoints dump"+flag+"latest rows", ExitOK, ""), words)
	all := list(flag)
	if len(all) < 2 {
		t.Fatalf("the list is %+v, want a checkpoint and a commit", all)
	}
	base, last := all[len(all)-2], all[len(all)-1]
	id, dir := fmt.Sprint(last.ID), t.TempDir()
	w.want(t, "plan"+flag, ExitOK, "resumes from checkpoint "+id+",")
	w.want(t, "plan"+live, ExitOK, "resumes from checkpoint "+id+",")
	w.want(t, "checkpoints show"+flag+id, ExitOK, "checkpoint "+id)
	w.want(t, "checkpoints verify"+flag+id, ExitOK, "is intact")
	w.want(t, "checkpoints delete -force"+flag+id, ExitFailure, "a restart needs")
	w.want(t, fmt.Sprint("checkpoints dump", flag, last.ID+1, " rows"), ExitFailure, "no such checkpoint")
	w.want(t, fmt.Sprint("checkpoints export", flag, base.ID, " ", dir, "/base"), ExitOK, "to include them, name "+id)

	w.want(t, "checkpoints export"+flag+id+" "+dir+"/last", ExitOK, "is in")
	imported := " -state " + dir + "/state "
	w.want(t, "checkpoints import"+imported+dir+"/last", ExitOK, "checkpoint "+id)
	wantWords(w.want(t, "checkpoints dump"+imported+"latest rows", ExitOK, ""), words)
	if got := list(imported)[0]; got.Entries != last.Entries || got.Bytes != last.Bytes {
		t.Errorf("the list has %+v, and the archive %+v", last, got)
	}
	if !maps.Equal(filesBelow(t, bucket), before) {
		t.Error("the bucket has changed")
	}

	entries := slices.Sorted(maps.Keys(filesBelow(t, filepath.Join(bucket, "log"))))
	if err := os.Remove(entries[len(entries)-2]); err != nil {
		t.Fatal(err)
	}
	w.want(t, "checkpoints list"+flag, ExitFailure, "which is missing")
	w.want(t, "checkpoints export"+flag+id+" -", ExitFailure, "which is missing")
	w.want(t, "checkpoints dump"+flag+"latest rows", ExitOK, "the latest commits are lost")
	w.want(t, "plan"+flag, ExitFailure, "-allow-repeats")
}
