package main

import (
	"encoding/binary"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/flyball-stream/flyball/dataflow/sql"
)

func TestReadScript(t *testing.T) {
	const text = "SELECT\n'é𝄞';\n"
	wide := func(order binary.ByteOrder, s string) string {
		b, _ := binary.Append(nil, order, utf16.Encode([]rune(s)))
		return string(b)
	}
	longest, windows := strings.Repeat("-", sql.MaxScript), "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")
	u := newUser(t)
	for name, c := range map[string]struct{ file, want, refusal string }{
		"UTF-8":             {file: text, want: text},
		"Notepad":           {file: windows, want: text},
		"PowerShell":        {file: wide(binary.LittleEndian, windows), want: text},
		"big-endian":        {file: wide(binary.BigEndian, windows), want: text},
		"longest":           {file: wide(binary.LittleEndian, "\ufeff"+longest), want: longest},
		"too long":          {file: longest + "-", refusal: "at most 256 KiB"},
		"much too long":     {file: wide(binary.LittleEndian, "\ufeff"+longest+"-"), refusal: "at most 256 KiB"},
		"Latin-1":           {file: "SELECT\n'\xe9'", refusal: "a.sql:2: the line is not text in UTF-8"},
		"UTF-16, no mark":   {file: wide(binary.LittleEndian, "SELECT 1"), refusal: "a.sql:1: "},
		"UTF-16, cut short": {file: wide(binary.LittleEndian, windows) + "-", refusal: "a.sql:3: "},
	} {
		u.write("a.sql", c.file)
		got, err := readScript(filepath.Join(u.dir, "a.sql"))
		if got != c.want || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %.40q, %v; want %.40q, %s", name, got, err, c.want, c.refusal)
		}
	}
}
