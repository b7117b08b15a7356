package aws

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A cache keeps the keys of a chain for all connections of the process.
//
// Invariant: the keys that it returns are valid for minLife. The SDK's own cache returns expired keys after a failed
// renewal, so a user would see only a refused password, and it never reads a replaced file.
type cache struct {
	retrieve func(context.Context) (identity, error)

	mu      sync.Mutex
	id      identity
	err     error // of the latest renewal
	renewAt time.Time
	renewal *renewal // nil unless one is in progress
}

// A renewal outlives the login that has started it, so that a slow source can serve a later one.
type renewal struct {
	done  chan struct{}
	began time.Time
}

const (
	minLife = 10 * time.Second
	// maxDelay is how long a renewal holds up callers for which the old keys would do.
	maxDelay       = 2 * time.Second
	renewalTimeout = time.Minute

	// These are the intervals between renewals. The longest limits how long revoked keys stay in use.
	retryInterval   = time.Second
	fileInterval    = 5 * time.Second
	processInterval = time.Minute
	maxInterval     = 10 * time.Minute
)

var caches sync.Map // by chain

func cacheOf(c chain) *cache {
	found, _ := caches.LoadOrStore(c, &cache{retrieve: c.retrieve})
	return found.(*cache)
}

var errExpired = errors.New("the AWS credentials have expired; renew them, and check the clock of this machine")

// get returns valid keys, or the reason why there are none.
func (c *cache) get(ctx context.Context) (identity, error) {
	if r, hasKeys := c.renewIfDue(); r != nil {
		var timeout <-chan time.Time
		if hasKeys {
			timeout = time.After(maxDelay - time.Since(r.began))
		}
		select {
		case <-r.done:
		case <-timeout:
		case <-ctx.Done():
			return identity{}, operator.Unavailable(fmt.Errorf("wait for AWS credentials: %w", ctx.Err()))
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.id.isValid() {
		return identity{}, cmp.Or(c.err, errExpired)
	}
	return c.id, nil
}

// renewIfDue returns the renewal in progress or nil, and whether the old keys are valid.
func (c *cache) renewIfDue() (r *renewal, hasKeys bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	hasKeys = c.id.isValid()
	isDue := !time.Now().Before(c.renewAt) || !hasKeys && c.err == nil // the machine may have slept
	if isDue && c.renewal == nil {
		c.renewal = &renewal{make(chan struct{}), time.Now()}
		go c.renew()
	}
	return c.renewal, hasKeys
}

func (c *cache) renew() {
	ctx, cancel := context.WithTimeout(context.Background(), renewalTimeout)
	defer cancel()
	id, err := c.retrieve(ctx)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err = cmp.Or(err, checkSuccessor(c.id, id)); c.err == nil {
		c.id = id
	}
	c.renewAt = time.Now().Add(c.id.renewalInterval())
	close(c.renewal.done)
	c.renewal = nil
}

// checkSuccessor returns an error if next must not replace old. While a file is being rewritten, the chain falls
// through to the role of the machine, which is another principal.
func checkSuccessor(old, next identity) error {
	isFallback := next.Source == ec2rolecreds.ProviderName || next.Source == endpointcreds.ProviderName
	switch {
	case !next.isValid():
		return errExpired
	case isFallback && old.HasKeys() && old.Source != next.Source:
		return fmt.Errorf("the source of the AWS credentials (%s) is gone; restore it, or restart the process to "+
			"use the role of its machine or container", old.Source)
	}
	return nil
}

func (id identity) isValid() bool {
	return id.HasKeys() && (!id.CanExpire || time.Until(id.Expires) >= minLife)
}

func (id identity) renewalInterval() time.Duration {
	switch {
	case !id.isValid():
		return retryInterval
	case id.CanExpire:
		return min(time.Until(id.Expires)/2, maxInterval)
	case id.Source == processcreds.ProviderName:
		return processInterval
	}
	return fileInterval
}
