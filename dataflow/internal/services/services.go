// Package services has what the connectors of services share: the rule for outages, the checks before a start, and the
// names of further steps.
package services

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/format"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// MarkStart marks an error of a start that is not permanent as that of a service which is away. A first start then
// fails, since the address may be wrong, and a later one waits.
func MarkStart(err error) error {
	if operator.IsPermanent(err) {
		return err
	}
	return operator.Unavailable(err)
}

// IsFinal reports whether an error ends a flow that has logged in before. A refused login does not, because
// credentials are rotated.
func IsFinal(err error) bool {
	_, isPanic := errors.AsType[*operator.Panic](err)
	return isPanic || operator.IsPermanent(err) && !operator.IsDenied(err)
}

// CauseOf returns what a step waits for after an error of a service, or the zero value if the error is final. It leaves
// out the local port of a connection, which differs in each try.
func CauseOf(service fmt.Stringer, err error) remote.Cause {
	_, isNetwork := errors.AsType[net.Error](err)
	switch {
	case IsFinal(err):
		return remote.Cause{}
	case operator.IsDenied(err):
		return remote.Cause{
			What:   fmt.Sprintf("%v, which refuses the user (%v)", service, err),
			Remedy: "correct the credentials or their rights; files of secrets are read again at each try",
		}
	case isNetwork, errors.Is(err, io.EOF):
		return remote.Cause{What: fmt.Sprintf("%v, which does not answer", service)}
	}
	return remote.Cause{What: fmt.Sprintf("%v (%v)", service, err)}
}

// TrialSite returns a site whose troubles are the warnings of a trial.
func TrialSite(t operator.Trial) operator.Site {
	site := t.Site()
	site.Report = func(trouble operator.Trouble) (end func()) {
		if t.Warn != nil && trouble.What != "" && !trouble.IsWait {
			t.Warn(trouble.What + "; " + trouble.Remedy)
		}
		return func() {}
	}
	return site
}

// NeedFormat records a mistake if a step's format is nil or fails a check, such as [format.Checker.CheckDecode].
func NeedFormat(g *dataflow.Graph, step string, f any, check func(format.Checker) error) {
	if !g.Need(step, "format", f) {
		return
	}
	if c, ok := operator.As[format.Checker](f); ok {
		if err := check(c); err != nil {
			g.Fail(step, err)
		}
	}
}

// CheckFormat passes a trial to a format that is an [operator.Checker].
func CheckFormat(ctx context.Context, t operator.Trial, f any) error {
	if c, ok := operator.As[operator.Checker](f); ok {
		return c.Check(ctx, t)
	}
	return nil
}
