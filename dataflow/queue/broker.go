package queue

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// This file has what sources and sinks share: the first contact with the broker, and the rule for outages.

// callTimeout limits a call of a driver that needs only a few round trips.
const callTimeout = 30 * time.Second

// A place is a [Queue] or a [Target].
type place interface {
	String() string
	Probe(ctx context.Context, site operator.Site) error
}

// probe marks the error of a broker that is away. A first start then fails, since the address may be wrong.
func probe(ctx context.Context, site operator.Site, p place) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return markStartError(p, p.Probe(ctx, site))
}

func markStartError(p place, err error) error {
	if err == nil {
		return nil
	}
	if err = fmt.Errorf("connect to %v: %w", p, err); operator.IsPermanent(err) {
		return err
	}
	return operator.Unavailable(err)
}

// trialSite returns a site whose troubles are the warnings of the trial.
func trialSite(t operator.Trial) operator.Site {
	site := t.Site()
	site.Report = func(trouble operator.Trouble) (end func()) {
		if t.Warn != nil && trouble.What != "" && !trouble.IsWait {
			t.Warn(trouble.What + "; " + trouble.Remedy)
		}
		return func() {}
	}
	return site
}

func checkFormat(ctx context.Context, t operator.Trial, format any) error {
	if c, ok := operator.As[operator.Checker](format); ok {
		return c.Check(ctx, t)
	}
	return nil
}

// isFinal reports whether an error ends a flow that has logged in before. A refused login does not, because
// credentials are rotated.
func isFinal(err error) bool {
	_, isPanic := errors.AsType[*operator.Panic](err)
	return isPanic || operator.IsPermanent(err) && !operator.IsDenied(err)
}

// causeOf returns what a step waits for after an error, or the zero value if the error is final. It leaves out the
// local port of a connection, which differs in each try.
func causeOf(p place, err error) remote.Cause {
	_, isNetwork := errors.AsType[net.Error](err)
	switch {
	case isFinal(err):
		return remote.Cause{}
	case operator.IsDenied(err):
		return remote.Cause{
			What:   fmt.Sprintf("%v, which refuses the login (%v)", p, err),
			Remedy: "correct the credentials or their rights; files of secrets are read again at each try",
		}
	case isNetwork, errors.Is(err, io.EOF):
		return remote.Cause{What: fmt.Sprintf("%v, which does not answer", p)}
	}
	return remote.Cause{What: fmt.Sprintf("%v (%v)", p, err)}
}
