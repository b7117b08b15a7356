package command

import (
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/term"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
)

// maxWaiting is how many bytes may wait for a terminal or pipe that accepts no more, as after Ctrl-S. Later messages
// are dropped and counted.
const maxWaiting = 1 << 20

// flushTimeout limits how long the process waits at its end until its last messages are written.
const flushTimeout = time.Second

// A console writes messages and a progress line to a terminal, and removes the line before each message. A goroutine
// does the writing, so callers never wait for a terminal or a pipe that accepts no more. A console is safe for
// concurrent use.
type console struct {
	w    io.Writer
	json bool // each message is a JSON record, and there is no progress line

	mu      sync.Mutex
	changed *sync.Cond // signals the goroutine that writes
	waiting []byte     // messages to be written
	dropped int        // number of messages that were dropped after those
	limit   int        // greatest length of waiting
	line    string     // the progress line to show
	shown   string     // the progress line on the terminal
	closed  bool

	done chan struct{} // closed when everything has been written
}

func newConsole(w io.Writer) *console {
	c := &console{w: w, limit: maxWaiting, done: make(chan struct{})}
	c.changed = sync.NewCond(&c.mu)
	go func() {
		defer close(c.done)
		for text := c.next(); len(text) > 0; text = c.next() {
			_, _ = c.w.Write(text) // there is no other place to report an error
		}
	}()
	return c
}

// change applies a change and wakes the goroutine that writes.
func (c *console) change(apply func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	apply()
	c.changed.Signal()
}

// Write adds a message with its passwords masked. It neither waits nor fails: if too many bytes wait already, p is
// dropped.
func (c *console) Write(p []byte) (int, error) {
	text := redact.Text(string(p))
	c.change(func() {
		if c.closed || c.dropped > 0 || len(c.waiting)+len(text) > c.limit {
			c.dropped++
		} else {
			c.waiting = append(c.waiting, text...)
		}
	})
	return len(p), nil
}

// show replaces the progress line. An empty line removes it.
func (c *console) show(line string) {
	if !c.json {
		c.change(func() { c.line = redact.Text(line) })
	}
}

// reserve makes sure that the last messages of the process are not dropped, however many bytes wait.
func (c *console) reserve() {
	c.change(func() {
		c.reportDropped()
		c.limit += maxWaiting
	})
}

// reportDropped adds a message about dropped messages in their place. The caller holds mu.
func (c *console) reportDropped() {
	if c.dropped > 0 {
		text := fmt.Sprintf("%d messages were dropped here: this output was not read", c.dropped)
		c.waiting = append(c.waiting, entry(c.json, slog.LevelWarn, text)...)
		c.dropped = 0
	}
}

const clearLine = "\r\x1b[K"

// next waits until there is something to write and returns it. It returns nil when the console is closed and everything
// has been written.
func (c *console) next() []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.waiting) == 0 && c.dropped == 0 && c.line == c.shown {
		if c.closed {
			return nil
		}
		c.changed.Wait()
	}
	c.reportDropped()

	var text []byte
	if c.shown != "" || len(c.waiting) == 0 {
		text = append(text, clearLine...)
	}
	text = append(text, c.waiting...)
	if len(c.waiting) > 0 && c.line != "" {
		text = append(text, clearLine...)
	}
	text = append(text, c.line...)

	c.waiting = c.waiting[:0]
	c.shown = c.line
	return text
}

// close removes the progress line and waits until all messages are written, but not longer than flushTimeout. Later
// messages are dropped.
func (c *console) close() {
	c.change(func() {
		c.closed = true
		c.line = ""
	})

	select {
	case <-c.done:
	case <-time.After(flushTimeout):
	}
}

// width returns the number of columns of the terminal, and 0 if the console writes to a file or a pipe.
func (c *console) width() int {
	f, ok := c.w.(interface{ Fd() uintptr })
	if !ok {
		return 0
	}
	width, _, err := term.GetSize(int(f.Fd()))
	if err == nil && width < 1 {
		return 80 // the terminal does not know its size
	}
	return width
}
