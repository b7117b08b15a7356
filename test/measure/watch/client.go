package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"connectrpc.com/connect"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
	"github.com/flyball-stream/flyball/proto/node/v1/nodev1connect"
)

// The protocols of clients. Each client has its own connection.
const (
	bySSE     = "SSE"
	byConnect = "WatchTable, Connect on HTTP/1"
	byGRPC    = "WatchTable, gRPC"
)

// stalledBytes is the size of the buffers of a client that stalls.
const stalledBytes = 4 << 10

// A replica has the latest record of each hot key, or zero for a key without a row.
type replica [hotKeys]record

func (p *replica) apply(r record) {
	p[r.Key] = r
	if r.Text == deletion {
		p[r.Key] = record{}
	}
}

// A client keeps a copy of a table that has only hot keys.
type client struct {
	events *timer          // nil if it is not timed
	resume <-chan struct{} // if it is not nil, the client waits for it after its first commit

	mu       sync.Mutex
	rows     replica
	isWhole  bool // the latest update had a commit
	isMarked bool // some update had one
	end      error
}

// update applies an update, whose changes come from a function.
func (c *client) update(isStart, hasCommit bool, changes func(apply func(record))) {
	now := time.Now().UnixNano()
	c.mu.Lock()
	if isStart {
		c.rows = replica{}
	}
	changes(func(r record) {
		c.rows.apply(r)
		if c.events != nil {
			c.events.record(r.At, now)
		}
	})
	c.isWhole, c.isMarked = hasCommit, c.isMarked || hasCommit
	c.mu.Unlock()
	if hasCommit && c.resume != nil {
		<-c.resume
	}
}

// watch reads the stream until it ends.
func (c *client) watch(ctx context.Context, j *job, protocol string) {
	transport, dialer := &http.Transport{DisableCompression: true}, &net.Dialer{}
	defer transport.CloseIdleConnections()
	transport.DialContext = dialer.DialContext
	if c.resume != nil {
		dialer.Control = shrinkBuffers
		transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: stalledBytes}
	}
	var err error
	switch h := (&http.Client{Transport: transport}); protocol {
	case bySSE:
		err = c.readEvents(ctx, j, h)
	case byConnect:
		err = c.readMessages(ctx, nodev1connect.NewTableWatchClient(h, j.url))
	case byGRPC:
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetUnencryptedHTTP2(true)
		err = c.readMessages(ctx, nodev1connect.NewTableWatchClient(h, j.url, connect.WithGRPC()))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.end = cmp.Or(err, io.EOF)
}

func (c *client) readMessages(ctx context.Context, from nodev1connect.TableWatchClient) error {
	stream, err := from.WatchTable(ctx, &nodev1.WatchTableRequest{Table: table})
	if err != nil {
		return err
	}
	defer stream.Close()
	for stream.Receive() {
		for _, u := range stream.Msg().Updates {
			c.update(u.Start, u.Commit != 0, func(apply func(record)) {
				for _, change := range u.Changes {
					key, _ := strconv.ParseInt(change.Key, 10, 64) // a wrong key shows in the copy
					apply(parseRow(key, []byte(change.Json), change.Deleted))
				}
			})
		}
	}
	return stream.Err()
}

// Parts of events.
var (
	keyField    = []byte(`{"key":`)
	commitField = []byte(`],"commit":`)
	startPrefix = []byte(`data: {"start":true`)
)

func (c *client) readEvents(ctx context.Context, j *job, h *http.Client) error {
	body, err := j.open(ctx, h, "/watch/"+table)
	if err != nil {
		return err
	}
	defer body.Close()
	return eachEvent(body, 4<<10, func(line []byte) {
		c.update(bytes.HasPrefix(line, startPrefix), bytes.Contains(line, commitField), func(apply func(record)) {
			for _, rest, ok := bytes.Cut(line, keyField); ok; _, rest, ok = bytes.Cut(rest, keyField) {
				key, change := nextNumber(rest)
				apply(parseRow(key, change, bytes.HasPrefix(change, []byte(`","deleted"`))))
			}
		})
	})
}

// eachEvent calls f with the data line of each update. It returns the event error as an error.
func eachEvent(body io.Reader, buffer int, f func(line []byte)) error {
	lines := bufio.NewScanner(body)
	lines.Buffer(make([]byte, buffer), 1<<20)
	for lines.Scan() {
		switch line := lines.Bytes(); {
		case bytes.HasPrefix(line, []byte("data: ")) && lines.Err() == nil: // an error may have cut the line short
			f(line)
		case string(line) == "event: heartbeat":
			lines.Scan() // its data
		case string(line) == "event: error" && lines.Scan():
			return errors.New(string(bytes.TrimPrefix(lines.Bytes(), []byte("data: "))))
		}
	}
	return lines.Err()
}

// parseRow returns the record that has made the first row in a text. A decoder of JSON would take more CPU time than
// the job does.
func parseRow(key int64, text []byte, isDeleted bool) record {
	r := record{Key: key, Text: deletion}
	if !isDeleted {
		r.N, text = nextNumber(text)
		r.At, text = nextNumber(text)
		_, text, _ = bytes.Cut(text, []byte(`:"`))
		r.Text = int64(bytes.IndexByte(text, '"'))
	}
	return r
}

// nextNumber returns the first number in a text, and what follows it.
func nextNumber(text []byte) (n int64, rest []byte) {
	isDigit := func() bool { return '0' <= text[0] && text[0] <= '9' }
	for len(text) > 0 && !isDigit() {
		text = text[1:]
	}
	for ; len(text) > 0 && isDigit(); text = text[1:] {
		n = 10*n + int64(text[0]-'0')
	}
	return n, text
}

// A crowd is some clients of a job.
type crowd struct {
	job     *job
	clients []*client
	leave   func() // ends the clients, and waits for that
}

// gather connects some clients, and waits until these have the table. Events and resume are for their fields.
func gather(ctx context.Context, j *job, protocol string, n int, events *timer, resume <-chan struct{}) (crowd, error) {
	watching, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	w := crowd{job: j, leave: func() { cancel(); all.Wait() }}
	for range n {
		c := &client{events: events, resume: resume}
		w.clients = append(w.clients, c)
		all.Go(func() { c.watch(watching, j, protocol) })
	}
	isJoining := func(c *client) bool { return !c.isMarked && c.end == nil }
	if err := j.await(ctx, "all clients have the table", func() bool { return w.count(isJoining) == 0 }); err != nil {
		return w, err
	}
	if _, end := w.ends(); end != nil {
		return w, fmt.Errorf("connect %d clients: %w", n, end)
	}
	return w, nil
}

// count returns the number of clients that meet a condition.
func (w crowd) count(is func(*client) bool) (n int) {
	for _, c := range w.clients {
		c.mu.Lock()
		if is(c) {
			n++
		}
		c.mu.Unlock()
	}
	return n
}

// ends returns the number of streams that have ended, and the error of one.
func (w crowd) ends() (n int, end error) {
	n = w.count(func(c *client) bool {
		end = cmp.Or(end, c.end)
		return c.end != nil
	})
	return n, end
}

// An outcome counts the clients with a right copy, and the streams that have ended. Any other client has a wrong copy.
type outcome struct {
	Clients, Right, Ended int
	End                   string // the error of one stream
}

// catchUpTime is the time after which a copy that differs from the table counts as wrong.
const catchUpTime = 10 * time.Second

// check waits until each client has the table or an error. The table must not change.
func (w crowd) check(ctx context.Context) (o outcome, err error) {
	began := time.Now()
	o.Clients = len(w.clients)
	err = w.job.await(ctx, "the clients have caught up", func() bool {
		var end error
		if o.Ended, end = w.ends(); end != nil {
			o.End = end.Error()
		}
		o.Right = w.count(func(c *client) bool { return c.end == nil && c.isWhole && c.rows == w.job.want })
		return o.Right+o.Ended == o.Clients || time.Since(began) > catchUpTime
	})
	return o, err
}
