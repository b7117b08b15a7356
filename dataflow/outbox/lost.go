package outbox

import (
	"context"
	"errors"
	"io/fs"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Store that loses its latest writes may lose spilled pieces with them. Their checkpoint can then not be sent.

// Needed returns the checkpoint that the ledger of an [operator.Ledgered] Store must have for a start, given the one
// that it has. That is the previous output, or the restored checkpoint itself if spilled pieces of that are lost. Get
// returns the error of [Store.Get].
func Needed(t operator.Trial, committed uint64, get func(id string) error) (uint64, error) {
	if len(t.Tokens) == 0 || committed >= t.Restored || !t.IsOwner && !t.GoesBack { // another process may send them
		return t.Previous, nil
	}
	if p, _ := Peek(t.Tokens[0]); p.State != t.State || p.Step != t.Step { // the ledger has them under another name
		return t.Previous, nil
	}
	if isLost, err := lacksPieces(t.Tokens, get); !isLost {
		return t.Previous, err
	}
	return t.Restored, nil
}

// lacksPieces reports whether the last spilled piece of some token is missing.
func lacksPieces(tokens [][]byte, get func(id string) error) (bool, error) {
	for _, token := range tokens {
		x, err := parseToken(token)
		if err != nil || x.Spilled == 0 { // others report a bad token
			continue
		}
		if err := get(x.pieceID(x.Spilled - 1)); errors.Is(err, fs.ErrNotExist) {
			return true, nil
		} else if err != nil {
			return false, err
		}
	}
	return false, nil
}

// withoutLost returns the output of a checkpoint without its tokens if pieces are lost, and a fill makes up for them or
// the user has accepted that.
func (s *sink) withoutLost(ctx context.Context, checkpoint uint64, o operator.Output) (operator.Output, error) {
	_, isLedgered := operator.As[operator.Ledgered](s.to)
	if !isLedgered || s.files != nil || checkpoint != s.site.Restored || !o.Fill.IsFirst && !s.site.Consent.Gaps {
		return o, nil
	}
	isLost, err := lacksPieces(o.Tokens, func(id string) error {
		_, err := s.store.Get(ctx, id)
		return err
	})
	if isLost {
		o.Tokens = nil
		if s.site.Consent.Gaps {
			o.Previous = checkpoint
		}
	}
	return o, err
}
