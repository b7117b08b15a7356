package snapshot

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

var rewrite = flag.Bool("rewrite", false, "write today's records into testdata/records.txt")

// TestStoredRecords compares the records of a state directory with the records of released versions. They are Go
// structs, written with the names of their fields, private ones too: a release does not open directories in which a
// field has another name or type. Fields may be added, with -rewrite.
func TestStoredRecords(t *testing.T) {
	t.Parallel()
	got := identityName + "\n" + schemaOf[Identity](t) +
		catalogueName + "\n" + schemaOf[catalogue](t) +
		manifestPrefix + "\n" + schemaOf[plain](t) +
		"exported checkpoint\n" + schemaOf[exported](t)

	const file = "testdata/records.txt"
	if *rewrite {
		if err := os.WriteFile(file, []byte(got), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("got\n%s\nwant, as in %s,\n%s", got, file, want)
	}
}

func schemaOf[T any](t *testing.T) string {
	t.Helper()
	c, err := codec.For[T]()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("\t%s\n", c.Schema())
}

func TestBulkyTokens(t *testing.T) {
	t.Parallel()
	for _, size := range []int{bulkyTokens.Get() - 1, bulkyTokens.Get(), 3 * bulkyTokens.Get()} {
		token := bytes.Repeat([]byte{'x'}, size)
		b, err := (&Manifest{Tasks: []TaskSnapshot{{Commits: []PendingCommit{{Token: token}}}}}).encodeFile()
		if err != nil || (len(b) > size) != (size >= bulkyTokens.Get()) {
			t.Fatalf("a token of %d bytes gives a file of %d: %v", size, len(b), err)
		}
		var got Manifest
		if err := got.UnmarshalBinary(b); err != nil || !bytes.Equal(got.Tasks[0].Commits[0].Token, token) {
			t.Errorf("a token of %d bytes has changed: %v", size, err)
		}
	}
}
