package actors

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/flyball-stream/flyball/actors/internal/connector"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/outbox"
)

// Unsent locates the unsent output that sinks store outside their checkpoints. At most one of Dir and Bucket is set.
// The zero value stands for an archive, which has no such output.
type Unsent struct {
	Dir    string // a state directory
	State  string // its identity
	Bucket *remote.Bucket
}

// Verify returns the damage of the unsent output of a checkpoint. IsLatest says that a start would resume from it.
func (u Unsent) Verify(ctx context.Context, m *snapshot.Manifest, isLatest bool) (err error) {
	stored := outbox.Stored{State: u.State}
	switch {
	case u.Bucket != nil:
		stored.Get = (&remote.Spill{Bucket: u.Bucket}).Get
	case u.Dir != "":
		stored.Get = connector.NewSpill(u.Dir, nil, "", 0, nil).Get
		isLatest = isLatest && m.Bucket == "" // otherwise that has the output
	default:
		stored.Get = func(context.Context, string) ([]byte, error) { return nil, fs.ErrNotExist }
	}
	if isLatest {
		stored.Resumes = m.ID
	}
	for _, t := range m.Tasks {
		for _, c := range t.Commits {
			if u.Dir != "" {
				stored.Dir = connector.DirOf(u.Dir, c.Step)
			}
			if damage := stored.Verify(ctx, c.Token); damage != nil {
				err = errors.Join(err, fmt.Errorf("step %q: %w", c.Step, damage))
			}
		}
	}
	return err
}
