package link

import (
	"errors"
	"net"
	"slices"
	"testing"
)

// A writeLog is a connection that keeps its writes, and returns err from each.
type writeLog struct {
	net.Conn
	writes []string
	err    error
}

func (l *writeLog) Write(b []byte) (int, error) {
	l.writes = append(l.writes, string(b))
	return len(b), l.err
}

// TestHeldRecords checks that held records leave in one write, whose error is reported, and all others at once.
func TestHeldRecords(t *testing.T) {
	log := &writeLog{}
	c := &recordConn{Conn: log}
	for _, step := range "a(bc)d()(ef)g" {
		switch step {
		case '(':
			c.hold()
		case ')':
			_ = c.release()
		default:
			_, _ = c.Write([]byte{byte(step)})
		}
	}
	if want := []string{"a", "bc", "d", "ef", "g"}; !slices.Equal(log.writes, want) {
		t.Errorf("the writes are %q, want %q", log.writes, want)
	}

	log.err = net.ErrClosed
	c.hold()
	_, _ = c.Write([]byte("h"))
	if err := c.release(); !errors.Is(err, log.err) {
		t.Errorf("release returns %v, want %v", err, log.err)
	}
}
