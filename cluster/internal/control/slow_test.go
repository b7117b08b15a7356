package control

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/timeouts"
	"github.com/flyball-stream/flyball/test/kit/virtual"
)

// TestSlowLeader lets each request to the leader take as long as the tolerance. One request must be enough.
func TestSlowLeader(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var slow atomic.Bool
		var requests atomic.Int32
		w := newTestCluster(t)
		w.configure = func(c *Config) {
			open := c.Open
			c.Open = func(ctx context.Context, address string) (net.Conn, error) {
				if slow.Load() && c.Name == "b" {
					requests.Add(1)
					env.Wait(ctx, timeouts.Default().Tolerance)
				}
				return open(ctx, address)
			}
		}
		w.start("a", 1, true)
		b := w.start("b", 0, false)
		w.exchangeNodes()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, isSlow := range []bool{false, true} {
			slow.Store(isSlow)
			if err := b.ReadBarrier(ctx); err != nil {
				t.Fatal(err)
			}
		}
		if n := requests.Load(); n != 1 {
			t.Errorf("b has made %d requests, want 1", n)
		}
	})
}
