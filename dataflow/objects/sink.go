package objects

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// A sink writes files to a bucket. Uploads begin while the flow writes, and complete when their
// checkpoint commits.
type sink struct {
	options

	session atomic.Pointer[session] // of the current attempt
}

var _ interface {
	operator.Buffered
	operator.Checker
	operator.Claimer
	operator.Keeper
	operator.Sharded
	operator.Starter
	operator.TokenChecker
} = (*sink)(nil)

// Delivery returns Transactional.
func (s *sink) Delivery() operator.Delivery { return operator.Transactional }

// Sharded returns true: the order of objects has no meaning.
func (s *sink) Sharded() bool { return true }

const (
	// requestBytes is the memory of all requests of a host, with the buffers that hash their files.
	requestBytes = maxRequests * 128 << 10
	// smallCopies is how often small files are in memory: while they are collected, in the token, and
	// in the token of the checkpoint that commits meanwhile.
	smallCopies = 3
)

// Buffers implements [operator.Buffered]. With less than the most, fewer small files are in checkpoints.
func (s *sink) Buffers(int) (least, most int64) {
	return requestBytes, requestBytes + smallCopies*maxSmall
}

// Keeps implements [operator.Keeper].
func (s *sink) Keeps() []operator.Kept {
	return []operator.Kept{{
		What:   "lists of unfinished and of completed uploads, in the state directory",
		IfLost: "unfinished uploads are left to the bucket's lifecycle rule, and the store is asked for the others",
	}}
}

// Start connects to the store.
func (s *sink) Start(ctx context.Context, site operator.Site) error {
	session, err := startSession(ctx, site, s.options)
	if err == nil {
		s.session.Store(session)
	}
	return err
}

// current returns the session of the current attempt.
func (s *sink) current() *session { return s.session.Load() }

// Claim returns an error if the bucket may have files from after the restored checkpoint, and the user has not accepted
// that the flow replaces them with older versions.
func (s *sink) Claim(_ context.Context, r operator.Recovery) error {
	if r.Rewound() == 0 {
		return nil
	}
	return r.Consent.Require(operator.Consent{Repeats: true}, r.Restored, fmt.Sprintf("%s may have files from after "+
		"checkpoint %d, and the flow would replace them with older versions", s.bucket, r.Restored),
		"write to another bucket or prefix")
}

// Check returns the error of Start or Claim.
func (s *sink) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated {
		return nil
	}
	if _, err := startSession(ctx, t.Site(), s.options); err != nil {
		return err
	}
	return s.Claim(ctx, t.Recovery())
}

// CheckToken returns an error if the token is from another kind of sink.
func (s *sink) CheckToken(b []byte) error {
	_, err := parseToken(b)
	return err
}

// Recover does nothing, because each host aborts the uploads that it has begun itself; see Open.
func (s *sink) Recover(context.Context, operator.Recovery) error { return nil }

// Open returns a writer. Before the first one on a host, it aborts the uploads that earlier
// attempts have left there. At that time, all uploads of the restored checkpoint are complete.
func (s *sink) Open(_ context.Context, p operator.Place) (dataflow.Writer[transfer.File], error) {
	session := s.current()
	if session == nil {
		return nil, errors.New("the sink has not been started")
	}
	session.abortOldUploads()
	return &writer{options: s.options, session: session, place: p}, nil
}
