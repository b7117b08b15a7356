package link

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/remote"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
)

// A lost peer is dialed again after a wait, which doubles from minRetryWait to maxRetryWait. Each wait is shortened
// by up to a half at random, so that nodes do not all dial at the same time.
const (
	minRetryWait = 20 * time.Millisecond
	maxRetryWait = time.Second
)

// isDialed reports whether this node opens the connections of the link.
func (p *peer) isDialed() bool { return p.network.config.Name < p.name }

// dial connects with the peer, and again whenever the link is lost, until ctx ends.
func (p *peer) dial(ctx context.Context) {
	random := rand.New(rand.NewPCG(uint64(p.network.started), 0))
	backoff := remote.Backoff{First: minRetryWait, Max: maxRetryWait}
	for ctx.Err() == nil {
		began := time.Now()
		if conns, err := p.connect(ctx, 0); err != nil {
			p.setError(err)
		} else {
			p.run(conns)
			if time.Since(began) > maxRetryWait {
				backoff.Reset()
			}
		}
		wait := backoff.Next()
		env.Wait(ctx, wait-time.Duration(random.Int64N(int64(wait/2))))
	}
}

// probe finds out at once whether a lost peer still listens. It is for peers that dial this node, about which this
// node would otherwise learn nothing before they dial again. The result appears in [State]. A process that is ending
// may accept one more connection, so probe repeats failed attempts until the connection is refused.
func (p *peer) probe(ctx context.Context) {
	backoff := remote.Backoff{First: minRetryWait, Max: maxRetryWait}
	for ended := ctx.Err(); ended == nil && p.session.Load() == nil; ended = backoff.Pause(ctx) {
		c, err := p.open(ctx, p.network.hello("", 0, false))
		if err == nil {
			c.close()
			return
		}
		p.setError(err)
		if hasEnded(err) {
			return
		}
	}
}

// A connPair has the two connections of a link.
type connPair struct{ control, data *conn }

func (c connPair) close() {
	c.control.close()
	c.data.close()
}

// connect opens both connections of a link, to resume a session or, with 0, to begin one.
func (p *peer) connect(ctx context.Context, session uint64) (conns connPair, err error) {
	hello := p.network.hello(p.name, p.network.pairs.Add(1), false)
	hello.Session = session
	if session == 0 {
		hello.Session = hello.Pair
	}
	if conns.control, err = p.openSoon(ctx, hello); err != nil {
		return conns, err
	}
	hello.Data = true
	if conns.data, err = p.openSoon(ctx, hello); err != nil {
		conns.control.close()
	}
	return conns, err
}

// open dials the peer and exchanges hellos.
func (p *peer) open(ctx context.Context, hello *linkv1.Hello) (*conn, error) {
	dialing, cancel := env.WithTimeout(ctx, p.network.config.Timeouts.Loss)
	defer cancel()
	raw, err := p.network.config.Dial(dialing, "tcp", p.currentAddress())
	if err != nil {
		return nil, err
	}
	return p.greet(ctx, raw, hello)
}

// openSoon is open, but succeeds soon after a silent network is back; see reach.
func (p *peer) openSoon(ctx context.Context, hello *linkv1.Hello) (*conn, error) {
	raw, err := p.reach(ctx)
	if err != nil {
		return nil, err
	}
	return p.greet(ctx, raw, hello)
}

// reach dials the peer. While no dial has a result, it begins further ones, because TCP doubles the waits between its
// own attempts. The earlier ones go on, because they may only be slow.
func (p *peer) reach(ctx context.Context) (net.Conn, error) {
	type result struct {
		conn net.Conn
		err  error
	}
	config, results := &p.network.config, make(chan result)
	var dials sync.WaitGroup
	defer dials.Wait()
	ctx, cancel := env.WithTimeout(ctx, config.Timeouts.Loss)
	defer cancel()
	for {
		dials.Go(func() {
			c, err := config.Dial(ctx, "tcp", p.currentAddress())
			select {
			case results <- result{c, err}:
			case <-ctx.Done():
				if err == nil {
					_ = c.Close()
				}
			}
		})
		select {
		case r := <-results:
			return r.conn, r.err
		case <-ctx.Done():
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
		case <-time.After(config.Timeouts.Answer / 2):
		}
	}
}

// A helloError reports that an address has accepted a connection, and that the hellos have failed.
type helloError struct {
	error
	answer *linkv1.Hello // nil if none has come
}

func (e *helloError) Unwrap() error { return e.error }

// greet exchanges hellos on a connection that this node has dialed. An error is a *helloError.
func (p *peer) greet(ctx context.Context, raw net.Conn, hello *linkv1.Hello) (c *conn, err error) {
	n := p.network
	var answer *linkv1.Hello
	err = n.withHandshakeTimeout(ctx, raw, func(ctx context.Context) (err error) {
		text := raw
		if n.config.TLS != nil {
			text, err = n.config.TLS.client(ctx, raw, p.name)
		} else {
			_, err = raw.Write([]byte{magic})
		}
		if err != nil {
			return err
		}

		c = newConn(raw, text)
		if err := writeHello(text, hello); err != nil {
			return err
		}
		if answer, err = readHello(c.in); err != nil {
			return err
		}
		c.hello = answer
		return n.check(c, p)
	})
	if err != nil {
		return nil, &helloError{err, answer}
	}
	return c, nil
}
