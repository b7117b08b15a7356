package file

import (
	"bytes"
	"context"
	"io"
	"math"

	"github.com/flyball-stream/flyball/dataflow/file/internal/split"
	"github.com/flyball-stream/flyball/dataflow/internal/lines"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A pump reads standard input in a goroutine, because a read of it cannot be interrupted when the
// flow ends. It reads one chunk ahead. Successive readers of the flow continue in the same pump.
type pump struct {
	r      io.Reader
	chunks chan []byte
	err    error  // set before chunks is closed
	unread []byte // of the latest chunk
	head   []byte // the first lines.HeadBytes bytes of the text, for headers and line numbers
}

func newPump(r io.Reader) *pump { return &pump{r: r} }

// open continues where the previous reader stopped. There is only one reader at a time.
func (p *pump) open(at split.Position, format text.Format) (*input, error) {
	if p.chunks == nil {
		p.chunks = make(chan []byte)
		go p.run()
	}
	return &input{
		path: "standard input", at: at, to: math.MaxInt64,
		text: &stdinText{pump: p, format: format},
		fromStart: func() (text.Input, error) {
			return text.Decompress(bytes.NewReader(p.head), text.PlainFormat, nil)
		},
	}, nil
}

func (p *pump) run() {
	defer close(p.chunks)
	for {
		buf := make([]byte, text.ReadBytes/2)
		n, err := p.r.Read(buf)
		if n > 0 {
			p.chunks <- buf[:n]
		}
		if err != nil {
			p.err = err
			if err != io.EOF {
				p.err = operator.Permanent(err) // a restart could not read the text after it
			}
			return
		}
	}
}

func (p *pump) read(ctx context.Context, b []byte) (int, error) {
	for len(p.unread) == 0 {
		select {
		case chunk, ok := <-p.chunks:
			if !ok {
				return 0, p.err
			}
			p.unread = chunk
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	n := copy(b, p.unread)
	p.unread = p.unread[n:]
	return n, nil
}

// stdinText is the decompressed text of standard input.
type stdinText struct {
	pump         *pump
	format       text.Format
	ctx          context.Context // of the current ReadContext, for Read
	decompressed text.Input      // nil before the first read
}

// Read returns compressed bytes. The decompressor calls it.
func (s *stdinText) Read(b []byte) (int, error) { return s.pump.read(s.ctx, b) }

func (s *stdinText) ReadContext(ctx context.Context, b []byte) (int, error) {
	s.ctx = ctx
	if s.decompressed == nil {
		if err := s.decompress(); err != nil {
			return 0, err
		}
	}
	n, err := s.decompressed.ReadContext(ctx, b)
	if room := lines.HeadBytes - len(s.pump.head); room > 0 {
		s.pump.head = append(s.pump.head, b[:min(n, room)]...)
	}
	return n, err
}

// decompress recognizes the format by the first bytes, unless it is set, and starts decompressing.
func (s *stdinText) decompress() (err error) {
	var r io.Reader = s
	if s.format == text.AnyFormat {
		head := make([]byte, text.SniffBytes)
		n, err := io.ReadAtLeast(s, head, 1)
		for err == nil && n < len(head) && text.IsUndecided(head[:n]) {
			var more int
			more, err = s.Read(head[n:])
			n += more
		}
		if err != nil && err != io.EOF {
			s.pump.unread = append(head[:n:n], s.pump.unread...)
			return err
		}
		if s.format, err = text.Sniff(head[:n]); err != nil {
			return err
		}
		r = io.MultiReader(bytes.NewReader(head[:n]), s)
	}
	s.decompressed, err = text.Decompress(r, s.format, nil)
	return err
}

func (s *stdinText) Close() error {
	if s.decompressed == nil {
		return nil
	}
	return s.decompressed.Close()
}
