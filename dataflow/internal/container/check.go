package container

import (
	"context"
	"time"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// CheckTime is how long a check may wait for a store that has answered at first. What it has not found by then is left
// to the attempt.
const CheckTime = 10 * time.Second

// checkedSplits is the number of unread splits that a check opens, unless the flow goes back.
const checkedSplits = 32

// ToCheck returns the splits of a trial that a source should open: those that it has begun, and some of the unread
// ones. A flow that goes back opens all, because their files may have been removed since.
func ToCheck(t operator.Trial) (splits []operator.Committed) {
	for _, p := range t.Positions {
		if !p.Done && (p.Offset != nil || t.GoesBack || len(splits) < checkedSplits) {
			splits = append(splits, p)
		}
	}
	return splits
}

// Check asks the Checker of a format, which may be nil.
func (f *Format) Check(ctx context.Context, t operator.Trial) error {
	if f == nil || f.Checker == nil {
		return nil
	}
	return f.Checker.Check(ctx, t)
}

// Check returns an error if the store cannot be used, has nothing to read, or lacks a file of the checkpoint.
func (s *Source) Check(ctx context.Context, t operator.Trial) error {
	if t.IsRepeated {
		return nil
	}
	if err := s.Format.Check(ctx, t); err != nil {
		return err
	}
	if err := s.Store.Start(ctx, t.Site()); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, CheckTime)
	defer cancel()
	if err := s.checkFiles(ctx, t); operator.IsPermanent(err) && ctx.Err() == nil {
		return err
	}
	return nil
}

func (s *Source) checkFiles(ctx context.Context, t operator.Trial) error {
	if len(t.Positions) == 0 && !s.Grows() {
		l, err := s.Store.List(ctx)
		if err == nil && len(l.Files)+len(l.Logs)+len(l.Hidden) == 0 {
			err = s.errEmpty()
		}
		return err
	}
	for _, p := range ToCheck(t) {
		r, err := s.open(p.Split, nil) // an offset in compressed text would take long
		if err != nil || s.SkipsUnreadable || ctx.Err() != nil {
			return err
		}
		if r.input.file.Size == 0 {
			continue
		}
		r.input.ctx = ctx
		if _, err = r.input.ReadAt(make([]byte, 1), 0); err == nil {
			err = r.start()
		}
		err = r.input.explain(err)
		_ = r.Close()
		if isUnreadable(err) {
			return r.errUnreadable(err)
		} else if err != nil {
			return err
		}
	}
	return nil
}
