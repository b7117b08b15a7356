package text

import (
	"errors"
	"testing"
)

func TestSniffText(t *testing.T) {
	for _, head := range []string{
		"BZh9,x\n", "PAR1,2\n", "ORC\n1\n", "LZIP\n", "PK,Name\n", "Rar!\n", "P*M\n", "(\n", "Obj,1\n",
		"7z\n", "\u1f9d\n",
	} {
		if format, err := Sniff([]byte(head)); format != PlainFormat || err != nil {
			t.Errorf("%q: got format %d, %v, want text", head, format, err)
		}
	}
}

func TestSniffUnsupported(t *testing.T) {
	seen := map[string]bool{}
	for _, s := range signatures {
		_, err := Sniff([]byte(s.bytes + "\x00\x01\xffgarbage\n"))
		var unsupported *UnsupportedError
		if !errors.As(err, &unsupported) || unsupported.Content != s.Content {
			t.Errorf("%q: got %v, want an error with %s", s.bytes, err, s.Content)
		}
		seen[s.Content] = true
	}
	if !seen["Parquet"] || !seen["xz"] {
		t.Errorf("the signatures are only of %v", seen)
	}
}
