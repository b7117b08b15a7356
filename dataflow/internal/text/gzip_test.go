package text

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/iotest"

	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestDamagedGzip decompresses whole, cut off and changed gzip files. compress/gzip is the oracle: both find the same
// text, and damage in the same files.
func TestDamagedGzip(t *testing.T) {
	long.Gate(t)
	damaged := 0
	for seed := range uint64(1000) {
		r := rand.New(rand.NewPCG(seed, 1))
		content := compressRandomText(t, r)
		switch r.IntN(4) {
		case 0:
			content = content[:r.IntN(len(content))]
		case 1, 2:
			content[10+r.IntN(len(content)-10)] ^= 1 << r.IntN(8) // the header has no checksum
		}

		want, wantErr := decompressStandard(content)
		got, err := decompressInPieces(r, content)
		if errors.Is(err, gzip.ErrHeader) {
			continue // compress/gzip accepts reserved flags
		}
		if (err != nil) != (wantErr != nil) {
			t.Fatalf("seed %d: got %v, want %v", seed, err, wantErr)
		}
		// Before an error, one of them may have returned more of the text than the other.
		most := len(want)
		if err != nil {
			most = min(most, len(got))
			damaged++
		}
		if !bytes.Equal(got[:min(most, len(got))], want[:most]) || err == nil && len(got) != len(want) {
			t.Fatalf("seed %d: got %d bytes that differ from the %d of compress/gzip", seed, len(got), len(want))
		}
	}

	if damaged < 300 {
		t.Errorf("only %d files were damaged", damaged)
	}
}

// compressRandomText returns a gzip file with one to three members, whose contents repeat themselves more or less.
func compressRandomText(t *testing.T, r *rand.Rand) []byte {
	t.Helper()
	var compressed bytes.Buffer
	for range 1 + r.IntN(3) {
		text := make([]byte, r.IntN(100_000)>>r.IntN(12))
		for i := range text {
			text[i] = byte('a' + r.IntN(1+r.IntN(60)))
			if i > 300 && r.IntN(4) > 0 {
				text[i] = text[i-200]
			}
		}
		w, err := gzip.NewWriterLevel(&compressed, r.IntN(12)-2)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(text); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return compressed.Bytes()
}

func decompressStandard(content []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(content))
	if errors.Is(err, io.EOF) {
		return nil, nil // Decompress takes an empty file for an empty text
	} else if err != nil {
		return nil, err
	}
	return io.ReadAll(z)
}

// decompressInPieces decompresses a file with reads of various sizes.
func decompressInPieces(r *rand.Rand, content []byte) (text []byte, err error) {
	var source io.Reader = bytes.NewReader(content)
	if r.IntN(2) == 0 {
		source = iotest.HalfReader(source)
	}
	in, err := Decompress(source, GzipFormat, nil)
	if err != nil {
		return nil, err
	}

	buf := make([]byte, 1+r.IntN(1<<(4+r.IntN(14))))
	for {
		n, err := in.ReadContext(context.Background(), buf)
		text = append(text, buf[:n]...)
		if errors.Is(err, io.EOF) {
			return text, nil
		} else if err != nil {
			return text, err
		}
	}
}
