package outbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
)

// Stored is the place where a step has spilled the output of a checkpoint.
//
// It is for the engine, and may change in any release.
type Stored struct {
	Dir   string // of the step in the state directory, or "" for none
	State string // the identity of the state
	// Get reads an object of the engine's spill. Its error wraps [fs.ErrNotExist] if there is none.
	Get func(ctx context.Context, name string) ([]byte, error)
	// Resumes is the number of the checkpoint if a start resumes from it. Otherwise it is 0, because later checkpoints
	// delete the output that has been sent.
	Resumes uint64
}

// Verify compares the checksums of the pieces and segments that a token names. It ignores the tokens of other sinks.
//
// A missing piece is no error, because the destination may keep it. A missing segment is one if a start needs it.
func (s Stored) Verify(ctx context.Context, token []byte) (err error) {
	if x, other := parseToken(token); other == nil {
		for i := range x.Spilled {
			err = errors.Join(err, s.verifyObject(ctx, x.pieceID(i), false))
		}
		return err
	}
	if !isBacklogToken(token) {
		return nil
	}
	t, err := parseBacklogToken(token)
	if err != nil {
		return err
	}
	isSent := s.Dir != "" && (&files{s.Dir}).lastSent(s.State) == s.Resumes
	for _, segment := range t.segments() {
		err = errors.Join(err, s.verifyObject(ctx, segment.name(), s.Resumes != 0 && !t.IsWhole && !isSent))
	}
	return err
}

func (s Stored) verifyObject(ctx context.Context, name string, isNeeded bool) error {
	data, err := []byte(nil), fs.ErrNotExist
	if s.Dir != "" {
		data, err = (&files{s.Dir}).Get(ctx, name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		data, err = s.Get(ctx, name)
	}
	if _, ok := cutChecksum(data); err == nil && !ok {
		err = errChecksum
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) && !isNeeded {
		return nil
	}
	return fmt.Errorf("unsent output %s: %w", name, err)
}
