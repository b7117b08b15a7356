package follow

import (
	"context"
	"errors"
	"io"

	"github.com/cespare/xxhash/v2"

	"github.com/flyball-stream/flyball/dataflow/internal/plaintext"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
)

// firstRecord returns a hash of the first record and the header, which is part of a file's identity, and the offset of
// the record's end. The hash is 0 while the text has no complete record. Of a line that is too long only the beginning
// is hashed; reading the line fails later.
func (c *Config) firstRecord(r io.ReaderAt) (hash uint64, end int64, err error) {
	s := text.Scanner{
		Input: text.Plain(r), MaxLine: c.MaxLine, Ends: c.Ends, Quoted: c.Quoted, EndsInQuotes: c.EndsInQuotes,
		AllowNUL: true,
	}
	sum, lines := xxhash.New(), 1
	if c.Header {
		lines = 2
	}
	for n := 0; n < lines; n++ {
		line, err := s.NextEnded(context.Background())
		if errors.Is(err, text.ErrTooLong) {
			unread := s.Unread()
			line, err = unread[:min(len(unread), c.MaxLine)], nil
		}
		if errors.Is(err, io.EOF) {
			return 0, 0, nil
		}
		if err != nil {
			return 0, 0, err
		}

		if _, ok := plaintext.DeclaredComma(line); ok && c.Header {
			n-- // a line such as "sep=;" stands above the header
		}
		sum.Write(line)
		sum.Write([]byte{'\n'})
	}
	return max(sum.Sum64(), 1), s.Pos, nil
}
