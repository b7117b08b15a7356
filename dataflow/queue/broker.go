package queue

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// callTimeout limits a call of a driver that needs only a few round trips.
const callTimeout = 30 * time.Second

// A place is a [Queue] or a [Target].
type place interface {
	String() string
	Probe(ctx context.Context, site operator.Site) error
}

// probe makes the first contact with the broker.
func probe(ctx context.Context, site operator.Site, p place) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return markStartError(p, p.Probe(ctx, site))
}

func markStartError(p place, err error) error {
	if err == nil {
		return nil
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w; check that the port is the broker's, and whether it wants TLS", err)
	}
	return services.MarkStart(fmt.Errorf("connect to %v: %w", p, err))
}
