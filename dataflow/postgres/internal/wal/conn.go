// Package wal is the client of logical replication with the plugin pgoutput.
package wal

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
)

// A Conn is a replication connection. One goroutine reads it. Any goroutine may call Confirm, ShowFlush, Ping,
// Interrupt and Abort.
type Conn struct {
	*pgconn.PgConn
	socket *socket

	received   atomic.Uint64 // the latest place that the server has named
	confirmed  atomic.Uint64
	showsFlush atomic.Bool
	writing    sync.Mutex
	stop       context.CancelFunc // ends the reports; nil before Start
	reporting  sync.WaitGroup
}

// Connect opens a connection. It changes config.
func Connect(ctx context.Context, config *pgconn.Config) (*Conn, error) {
	config.RuntimeParams["replication"] = "database"
	config.DialFunc = dialSockets(config.DialFunc)
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	return &Conn{PgConn: conn, socket: socketOf(conn.Conn())}, nil
}

// Start starts the stream of a slot with the first transaction that commits at from or later. From then on the
// connection reports to the server, also while nobody reads. Timeout is the server's wal_sender_timeout.
func (c *Conn) Start(ctx context.Context, slot, publication string, from position.LSN, timeout time.Duration) error {
	// Only a warning reports skipped changes.
	if err := c.Exec(ctx, "SET client_min_messages = warning").Close(); err != nil {
		return err
	}
	names := strings.ReplaceAll(pgx.Identifier{publication}.Sanitize(), "'", "''")
	err := pglogrepl.StartReplication(ctx, c.PgConn, pgx.Identifier{slot}.Sanitize(), pglogrepl.LSN(from),
		pglogrepl.StartReplicationOptions{PluginArgs: []string{"proto_version '1'",
			"publication_names '" + names + "'"}})
	if err != nil {
		return err
	}

	period := time.Second
	if timeout > 0 {
		period = min(period, timeout/4)
	}
	// While the server skips a large transaction, it answers only after half of its timeout.
	c.socket.readTimeout = max(minReadTimeout, timeout)
	c.socket.isStreaming.Store(true)
	ctx, c.stop = context.WithCancel(context.Background())
	c.reporting.Go(func() {
		tick := time.NewTicker(period)
		defer tick.Stop()
		for c.Ping() == nil { // the reader learns of an error, too
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
	return nil
}

// Confirm lets the server discard the WAL before a place. A second report takes the flushed place back unless it is to
// be shown, which does not move the slot.
func (c *Conn) Confirm(at position.LSN) error {
	c.confirmed.Store(uint64(at))
	return c.send(c.appendStatus(c.appendStatus(nil, at, false), c.shownFlush(), false))
}

// ShowFlush says whether pg_stat_replication may show the confirmed place as flushed. That makes the connection a
// synchronous standby if the server's list of these has its name, and commits would wait for checkpoints.
func (c *Conn) ShowFlush(may bool) { c.showsFlush.Store(may) }

func (c *Conn) shownFlush() position.LSN {
	if !c.showsFlush.Load() {
		return 0
	}
	return position.LSN(c.confirmed.Load())
}

// Ping reports to the server, and asks it for a keepalive.
func (c *Conn) Ping() error { return c.send(c.appendStatus(nil, c.shownFlush(), true)) }

// appendStatus appends a standby status update. Package pglogrepl would send the received place if flushed is 0.
func (c *Conn) appendStatus(b []byte, flushed position.LSN, wantsReply bool) []byte {
	data := []byte{pglogrepl.StandbyStatusUpdateByteID}
	for _, n := range []uint64{c.received.Load(), uint64(flushed), c.confirmed.Load(),
		uint64(time.Now().UnixMicro() - epoch)} {
		data = binary.BigEndian.AppendUint64(data, n)
	}
	data = append(data, 0)
	if wantsReply {
		data[len(data)-1] = 1
	}
	b, _ = (&pgproto3.CopyData{Data: data}).Encode(b) // it fails only for huge messages
	return b
}

// epoch is the year 2000 in Unix microseconds.
const epoch = 946_684_800_000_000

// writeTimeout ends a connection whose server takes no reports.
const writeTimeout = 5 * time.Second

func (c *Conn) send(messages []byte) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	_ = c.Conn().SetWriteDeadline(time.Now().Add(writeTimeout)) // if the connection is closed, Write says so
	_, err := c.Conn().Write(messages)
	if err != nil {
		c.Abort()
	}
	return err
}

// ErrImpassable is wrapped by the error for changes that the slot can never send.
var ErrImpassable = errors.New("the replication slot cannot go on")

func noPublication(message string) error {
	return fmt.Errorf("%w, because the publication did not exist when these changes were made: %s", ErrImpassable,
		message)
}

// Receive returns the next message of pgoutput, which is valid until the next call. For a keepalive it returns nil
// and the place up to which the server has sent all transactions.
func (c *Conn) Receive() (message []byte, sent position.LSN, err error) {
	for {
		m, err := c.Frontend().Receive()
		if err != nil {
			return nil, 0, fmt.Errorf("receive changes: %w", err)
		}
		switch m := m.(type) {
		case *pgproto3.CopyData:
			return c.unwrap(m.Data)
		case *pgproto3.ErrorResponse:
			switch m.Code {
			case "42704":
				return nil, 0, noPublication(m.Message)
			case "22021", "22P05":
				return nil, 0, fmt.Errorf("%w, because a changed row has text that is not UTF-8: %s (%s); correct it "+
					"first", ErrImpassable, m.Message, m.Where)
			}
			return nil, 0, pgconn.ErrorResponseToPgError(m)
		case *pgproto3.NoticeResponse:
			if m.Code == "55000" && m.Routine == "LoadPublications" { // from version 18 on, it skips the changes
				return nil, 0, noPublication(m.Message)
			}
		case *pgproto3.CopyDone, *pgproto3.CommandComplete:
			return nil, 0, fmt.Errorf("the server has ended the stream: %w", io.ErrUnexpectedEOF)
		}
	}
}

func (c *Conn) unwrap(data []byte) (message []byte, sent position.LSN, err error) {
	const header = 25
	switch {
	case len(data) > header && data[0] == pglogrepl.XLogDataByteID:
		return data[header:], 0, nil
	case len(data) > 0 && data[0] == pglogrepl.PrimaryKeepaliveMessageByteID:
		k, err := pglogrepl.ParsePrimaryKeepaliveMessage(data[1:])
		c.received.Store(uint64(k.ServerWALEnd))
		// A server that shuts down asks until the flushed place is the end of its WAL. That needs a checkpoint of the
		// flow, whose sink may wait for the same server. Without a flushed place it takes the received one.
		if err == nil && k.ReplyRequested {
			err = c.send(c.appendStatus(nil, 0, false))
		}
		return nil, position.LSN(k.ServerWALEnd), err
	}
	return nil, 0, fmt.Errorf("the server has sent the unknown message %.30q", data)
}

// HasInput reports whether the beginning of another message has arrived.
func (c *Conn) HasInput() bool { return c.Frontend().ReadBufferLen() > 0 || c.socket.in.Buffered() > 0 }

// Interrupt makes Receive fail from now on. Confirm still works.
func (c *Conn) Interrupt() { c.socket.interrupt() }

// Abort breaks the connection.
func (c *Conn) Abort() { _ = c.socket.Close() }

// Close ends the connection, which releases the slot.
func (c *Conn) Close() {
	if c.stop != nil {
		c.stop()
		c.reporting.Wait()
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.PgConn.Close(ctx) // nothing is left to send
}
