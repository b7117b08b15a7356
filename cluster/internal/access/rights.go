package access

import (
	"context"
	"errors"

	"connectrpc.com/connect"
)

// A Right allows some requests.
type Right int

// The rights. Records and Operate each imply Inspect, which implies View and Read.
const (
	Probe   Right = iota // ask whether the server is alive and ready; everyone has it
	View                 // see figures, history and metrics
	Read                 // look up and watch rows of served tables
	Inspect              // see keys, flags, logs, profiles and the texts of errors
	Records              // tap records and read state
	Operate              // change jobs and nodes
	rights
)

// A Grant has the rights of one request. The zero value has all.
type Grant struct {
	// Who describes the client by its address and its credentials, without a secret.
	Who string

	refusals [rights]string // why a right is missing, with the remedy
}

type grantKey struct{}

// Of returns the grant of a request. One that has not passed a [Guard] comes from another node or from the process
// itself, and has all rights.
func Of(ctx context.Context) Grant {
	g, _ := ctx.Value(grantKey{}).(Grant)
	return g
}

// Has reports whether the request has a right.
func (g Grant) Has(r Right) bool { return g.refusals[r] == "" }

// WhyNot says why the request lacks a right, with the remedy. It returns "" if the request has it.
func (g Grant) WhyNot(r Right) string { return g.refusals[r] }

// Check returns an error with the code PermissionDenied if the request lacks a right.
func (g Grant) Check(r Right) error {
	if g.Has(r) {
		return nil
	}
	return connect.NewError(connect.CodePermissionDenied, errors.New(g.refusals[r]))
}

// refuseAll returns the grant with only the right Probe, and the error for all other requests.
func (g Grant) refuseAll(code connect.Code, why string) (Grant, error) {
	for r := View; r < rights; r++ {
		g.refusals[r] = why
	}
	return g, connect.NewError(code, errors.New(why))
}

// annotated returns the grant and the error of refuseAll, which may be nil, with other texts.
func (g Grant) annotated(err error, annotate func(string) string) (Grant, error) {
	if err != nil {
		return g.refuseAll(connect.CodeOf(err), annotate(g.refusals[View]))
	}
	for r, why := range g.refusals {
		g.refusals[r] = annotate(why)
	}
	return g, nil
}
