package aws

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
)

func keysFor(life time.Duration) identity {
	return identity{Credentials: sdk.Credentials{
		AccessKeyID: "a", SecretAccessKey: "s", CanExpire: true, Expires: time.Now().Add(life),
	}}
}

// TestRenewal logs in from several connections for three hours. MSK refuses keys that are about to expire.
func TestRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		c := &cache{retrieve: func(context.Context) (identity, error) {
			requests.Add(1)
			time.Sleep(time.Second)
			return keysFor(15 * time.Minute), nil
		}}
		var connections sync.WaitGroup
		for range 8 {
			connections.Go(func() {
				for range 180 {
					if id, err := c.get(t.Context()); err != nil || time.Until(id.Expires) < 7*time.Minute {
						t.Errorf("got keys for %v and %v", time.Until(id.Expires), err)
						return
					}
					time.Sleep(time.Minute)
				}
			})
		}
		connections.Wait()
		if n := requests.Load(); n > 24 {
			t.Errorf("the source got %d requests, want at most two in the life of a key", n)
		}
	})
}

func TestSourceHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangs atomic.Bool
		errSource := errors.New("no answer")
		c := &cache{retrieve: func(ctx context.Context) (identity, error) {
			if hangs.Load() {
				<-ctx.Done()
				return identity{}, errSource
			}
			return keysFor(time.Hour), nil
		}}
		first, _ := c.get(t.Context())
		hangs.Store(true)
		for ; time.Until(first.Expires) > time.Minute; time.Sleep(time.Minute) {
			began := time.Now()
			if id, err := c.get(t.Context()); err != nil || id != first || time.Since(began) > maxDelay {
				t.Fatalf("got %v after %v, want the old keys", err, time.Since(began))
			}
		}

		time.Sleep(time.Until(first.Expires))
		if _, err := c.get(t.Context()); err != errSource {
			t.Errorf("after the keys have expired: got %v, want the error of their source", err)
		}
		hangs.Store(false)
		time.Sleep(time.Minute)
		if _, err := c.get(t.Context()); err != nil {
			t.Errorf("after the source is back: %v", err)
		}
	})
}
