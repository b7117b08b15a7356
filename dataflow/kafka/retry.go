package kafka

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

const (
	// answerTime is how long a broker may take to answer a request about topics or transactions.
	answerTime = 8 * time.Second
	// failoverTime is how long a start waits for other brokers to take the place of one that has
	// crashed. By default the controller notices a crash after nine seconds.
	failoverTime = 30 * time.Second
)

// repeat repeats a request while passing reports true for its error and ctx has not ended. It
// returns the last error of the request, which says more than that of ctx.
func repeat(ctx context.Context, passing func(error) bool, request func() error) error {
	pauses := remote.Backoff{First: 20 * time.Millisecond, Max: 250 * time.Millisecond}
	for {
		if err := request(); err == nil || !passing(err) || pauses.Pause(ctx) != nil {
			return err
		}
	}
}

// isPassing reports whether an error ends when the brokers have elected leaders and coordinators.
func isPassing(err error) bool { return kerr.IsRetriable(err) || isUnreachable(err) }

// isAnyOf returns a function that reports whether an error is one of the targets.
func isAnyOf(targets ...error) func(error) bool {
	return func(err error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
}
