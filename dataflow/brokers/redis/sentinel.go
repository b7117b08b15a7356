package redis

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/flyball-stream/flyball/dataflow/brokers/internal/link"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// answerTime is how long a Sentinel, or the server that it names, may take to answer.
	answerTime = 8 * time.Second
	// graceTime is how long the other Sentinels may take after the first one has answered.
	graceTime = time.Second
	// watchPeriod is the time between two questions to a Sentinel.
	watchPeriod = 250 * time.Millisecond
)

// A view is a master's address according to one Sentinel. Each failover raises the epoch.
type view struct {
	address string
	epoch   int64
}

// askSentinels returns the newest view. It asks all, because one that was cut off still names a deposed primary.
func (p primary) askSentinels(ctx context.Context) (view, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	hurry := sync.OnceFunc(func() { time.AfterFunc(graceTime, cancel) })
	views, errs := make([]view, len(p.route.Addresses)), make([]error, len(p.route.Addresses))
	var group sync.WaitGroup
	for i, address := range p.route.Addresses {
		group.Go(func() {
			errs[i] = p.follow(ctx, address, func(v view) bool {
				views[i] = v
				hurry()
				return false
			})
		})
	}
	group.Wait()
	newest := view{epoch: -1}
	for i, v := range views {
		if errs[i] == nil && v.epoch > newest.epoch {
			newest = v
		}
	}
	if newest.epoch < 0 {
		return view{}, link.Worst(errs)
	}
	return newest, nil
}

// follow passes the views of a Sentinel to yield, until that returns false or the connection fails.
func (p primary) follow(ctx context.Context, address string, yield func(view) bool) error {
	route := p.route
	password, err := p.server.SentinelPassword.Value()
	if err != nil {
		return operator.Denied(fmt.Errorf("read the password of the Sentinels: %w", err))
	}
	route.User, route.Password = p.server.SentinelUser, password
	limited, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	c, err := dial(limited, route, address, 0)
	if err != nil {
		return fmt.Errorf("the Sentinel %s: %w", address, err)
	}
	defer c.Close()
	for {
		v, err := c.askForView(ctx, p.master)
		if err != nil {
			return fmt.Errorf("the Sentinel %s: %w", address, err)
		}
		if !yield(v) {
			return nil
		}
		pause(ctx, watchPeriod) // the next question looks at the context
	}
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// askForView takes the address from a second command, which names a promoted replica before the failover has ended.
func (c *connection) askForView(ctx context.Context, master string) (view, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	state := goredis.NewMapStringStringCmd(ctx, "sentinel", "master", master)
	address := goredis.NewStringSliceCmd(ctx, "sentinel", "get-master-addr-by-name", master)
	err := c.socket.Do(ctx, func() error {
		if err := c.Process(ctx, state); err != nil {
			return err
		}
		return c.Process(ctx, address)
	})
	switch {
	case goredis.IsAuthError(err), goredis.IsPermissionError(err):
		return view{}, operator.Denied(fmt.Errorf("%w; check the Sentinels' own user and password", err))
	case isAnswer(err):
		return view{}, fmt.Errorf("%w; check that the URL has the ports of Sentinels, and the name of their master", err)
	case err != nil:
		return view{}, err
	}
	epoch, err := strconv.ParseInt(state.Val()["config-epoch"], 10, 64)
	if err != nil || len(address.Val()) != 2 {
		return view{}, errors.New("its answer has no epoch or no address")
	}
	return view{net.JoinHostPort(address.Val()[0], address.Val()[1]), epoch}, nil
}

// watch breaks connections when a Sentinel names a newer primary. The old one may hang, or go on as if nothing had
// happened. The watch ends when the first connection is closed.
func (p primary) watch(connections ...*connection) {
	if !p.route.IsSentinel {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	connections[0].endWatch = func() {
		cancel()
		group.Wait()
	}
	check := func(v view) bool {
		if v.epoch > p.epoch && v.address != p.address {
			for _, c := range connections {
				c.successor.Store(&v.address)
				c.socket.Close()
			}
			cancel()
		}
		return true
	}
	for _, address := range p.route.Addresses {
		group.Go(func() {
			for ctx.Err() == nil {
				_ = p.follow(ctx, address, check) // the primary serves without Sentinels
				pause(ctx, graceTime)
			}
		})
	}
}
