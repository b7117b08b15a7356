package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"time"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/cluster/replica"
	"github.com/flyball-stream/flyball/test/measure"
)

// own runs the trial as the process with the state.
func (t trial) own(ctx context.Context) (r result, err error) {
	if t.Section == checkpoints {
		return t.save(ctx)
	}
	to, err := t.open()
	if err != nil {
		return r, err
	}
	defer to.Close()
	log := make([]byte, t.Log)
	_, _ = rand.NewChaCha8([32]byte{}).Read(log)
	before, err := measure.CPUTime()
	if err != nil {
		return r, err
	}
	if r, err = t.copy(log, to); err != nil {
		return r, err
	}
	after, err := measure.CPUTime()
	r.CPU = after - before // replaced by the time of the backup, if there is one
	return r, err
}

// target is the destination of a log.
type target interface {
	// Append writes bytes at an offset and returns when they are durable.
	Append(b []byte, at int64) error
	io.Closer
}

func (t trial) open() (target, error) {
	switch t.Way {
	case connectWay:
		return inBlocks{newCaller(t.Backup), t.Block}, nil
	case framesWay:
		f, err := dialFrames(t.Backup)
		return inBlocks{f, t.Block}, err
	case diskWay:
		f, err := os.CreateTemp("", "flyball-log-")
		if err == nil {
			err = os.Remove(f.Name())
		}
		return inBlocks{f, t.Block}, err
	}
	return t.mirror("log")
}

// copy copies a log in parts. The first part has one block and is not measured.
func (t trial) copy(log []byte, to target) (r result, err error) {
	first := min(t.Block, t.Log)
	if err := to.Append(log[:first], 0); err != nil {
		return r, err
	}
	points, began := measure.NewLatency(), time.Now()
	for at := first; at < t.Log; {
		end, last := min(at/t.Sync*t.Sync+t.Sync, t.Log), time.Now()
		if err := to.Append(log[at:end], at); err != nil {
			return r, err
		}
		points.Record(time.Since(last))
		at = end
	}
	return result{
		trial: t, Bytes: t.Log, PerSecond: float64(t.Log-first) / time.Since(began).Seconds(),
		P50: points.Quantile(50), P99: points.Quantile(99),
	}, nil
}

// logFile is a file on this disk or on the disk of the backup.
type logFile interface {
	// WriteAt may return before the bytes are written. They must not change until Sync has returned.
	io.WriterAt
	Sync() error
	io.Closer
}

// inBlocks writes a log to a file in blocks.
type inBlocks struct {
	logFile
	block int64
}

// Append writes all blocks and syncs the file.
func (w inBlocks) Append(b []byte, at int64) error {
	for len(b) > 0 {
		n := min(w.block, int64(len(b)))
		if _, err := w.WriteAt(b[:n], at); err != nil {
			return err
		}
		b, at = b[n:], at+n
	}
	return w.Sync()
}

// mirror is the replica of a state directory, over a connection like that between two nodes.
type mirror struct {
	*replica.Sender
	network *link.Network
}

// mirror begins a copy of a state directory.
func (t trial) mirror(store string) (m mirror, err error) {
	if m.network, err = link.New(link.Config{Name: "owner", Address: "127.0.0.1:0"}); err != nil {
		return m, err
	}
	m.Sender = replica.NewSender(replica.Config{
		Job: "measured", Store: store, Epoch: 1, Timeout: time.Minute,
		Open: func(ctx context.Context) (net.Conn, error) { return m.network.Open(ctx, service, t.Backup) },
	})
	return m, nil
}

// Close ends the replica.
func (m mirror) Close() error { return errors.Join(m.Sender.Close(), m.network.Close()) }

// Append passes all bytes to the sender at once.
func (m mirror) Append(b []byte, at int64) error {
	m.Apply(volume.Change{
		Op: volume.Append, Path: "volume/log", Offset: at, Length: int64(len(b)), Body: body{bytes.NewReader(b)},
	})
	return m.Sync()
}

// body has bytes that do not change.
type body struct{ *bytes.Reader }

func (body) Close() error { return nil }
