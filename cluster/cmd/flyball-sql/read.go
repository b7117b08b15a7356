package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"

	"github.com/flyball-stream/flyball/dataflow/sql"
)

// maxFile is the size of the longest script in UTF-16.
const maxFile = 2*sql.MaxScript + 2

// lineEnds makes a script the same job, with the same strings, whichever editor has saved it.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// readScript returns the text of a file in UTF-8, or in UTF-16 with a byte order mark.
func readScript(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFile+1))
	if err != nil {
		return "", err
	}

	text, isWhole := decode(b)
	text = lineEnds.Replace(strings.TrimPrefix(text, "\ufeff"))
	if len(b) > maxFile || len(text) > sql.MaxScript {
		return "", fmt.Errorf("%s: a script has at most %d KiB; split it, and read data from files instead of VALUES",
			path, sql.MaxScript>>10)
	}
	for i, line := range strings.Split(text, "\n") {
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") || !isWhole && strings.Contains(line, "\ufffd") {
			return "", fmt.Errorf("%s:%d: the line is not text in UTF-8; save the script as UTF-8", path, i+1)
		}
	}
	return text, nil
}

// decode converts UTF-16, and leaves other bytes as they are. It reports whether it has replaced nothing by U+FFFD.
func decode(b []byte) (text string, isWhole bool) {
	converted, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(b)
	if err != nil { // there is no mark
		return string(b), true
	}
	return string(converted), !bytes.ContainsRune(converted, utf8.RuneError)
}
