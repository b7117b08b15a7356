package command

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/cluster/internal/script"
	"github.com/flyball-stream/flyball/dataflow/durable"
	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// The expansion of a script is stored as a record: a line with a hash of the script and the expansion, and then the
// latter. So the record of another script, a damaged one and one with masked passwords all count as none.
//
// Invariant: only a run that has opened the state replaces the record. A start that is refused, a plan and a standby
// leave the job as it was. A record that is lost costs a new import, which is checked like any change of the script.

// expansionName is the name of the record in a state directory and in a bucket.
const expansionName = "expansion"

// expansionTimeout limits a request for the record to a bucket.
const expansionTimeout = 30 * time.Second

func recordOf(text, expansion string) string {
	return fmt.Sprintf("%x\n%s", sha256.Sum256([]byte(text+"\x00"+expansion)), expansion)
}

func expansionIn(record string) string {
	_, expansion, _ := strings.Cut(record, "\n")
	return expansion
}

// expand gives an invocation the expansion of its script, if that needs one. Stored returns the job's records.
func (a *app) expand(ctx context.Context, i *invocation, stored func(context.Context) ([]string, error)) error {
	p, l := i.params.(*scriptParams), a.language
	if l.NeedsExpansion == nil || !l.NeedsExpansion(p.File, p.Text) {
		return nil
	}
	if !a.scriptFlags.Reimport {
		records, err := stored(ctx)
		if err != nil {
			return fmt.Errorf("read the stored imports of %s: %w", p.File, err)
		}
		for _, r := range records {
			if r == recordOf(p.Text, expansionIn(r)) {
				return i.setArguments([]string{script.ExpansionFlag + "=" + r})
			}
		}
	}
	expansion, err := l.Expand(ctx, p.File, p.Text)
	if err != nil {
		return err
	}
	return i.setArguments([]string{script.ExpansionFlag + "=" + recordOf(p.Text, expansion)})
}

// recordsOfState returns the records in the bucket and in the state directory. The former comes first, because another
// replica may have run since the latter was written.
func (a *app) recordsOfState(ctx context.Context) ([]string, error) {
	b, err := a.settings.bucket(&a.Options, a.jobName())
	if err != nil {
		return nil, &usageError{err}
	}
	defer b.CloseIdleConnections()
	remote, remoteErr := recordInBucket(ctx, b)
	local, localErr := recordInDir(a.settings.State)
	return []string{remote, local}, cmp.Or(remoteErr, localErr)
}

func recordInDir(dir string) (string, error) {
	if dir == "" {
		return "", nil
	}
	record, err := os.ReadFile(filepath.Join(dir, expansionName))
	return string(record), unlessMissing(err)
}

func recordInBucket(ctx context.Context, b *actors.Bucket) (string, error) {
	if b == nil {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, expansionTimeout)
	defer cancel()
	r, err := b.Store.Get(ctx, expansionName, 0, -1)
	if err != nil {
		return "", unlessMissing(err)
	}
	defer r.Close()
	record, err := io.ReadAll(r)
	return string(record), err
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// recordsOfJob returns the records of the job that is being submitted, and of the state that it takes over.
func (a *app) recordsOfJob(ctx context.Context) ([]string, error) {
	r, err := ask(ctx, &a.cluster, api.GetJob, &nodev1.GetJobRequest{Name: a.submitFlags.Name})
	if err != nil && connect.CodeOf(err) != connect.CodeNotFound {
		return nil, err
	}
	taken, _ := recordInDir(a.submitFlags.FromState) // the directory may be on another machine
	return []string{taken, script.Split(r.GetJob().GetArguments()).Expansion}, nil
}

// An expansionSaver stores the record of a run.
type expansionSaver struct {
	record string // "" if there is nothing left to do
	dir    string
	bucket *actors.Bucket
	warn   func(...string)
	retry  time.Time // zero before the first failure
}

func (a *app) newExpansionSaver(cfg actors.Config) *expansionSaver {
	s := &expansionSaver{dir: cfg.Dir, bucket: cfg.Bucket, warn: a.warn}
	if p, ok := a.params.(*scriptParams); ok {
		s.record = p.Expansion
	}
	return s
}

// observe stores the record once the job has opened its state.
func (s *expansionSaver) observe(j stats.Job, now time.Time) {
	if s.record == "" || now.Before(s.retry) {
		return
	}
	if isOpen := len(j.Tasks) > 0 && j.Total().Opened; !isOpen && j.Checkpoints.Completed == 0 {
		return
	}
	if err := s.save(); err == nil {
		s.record = ""
	} else if s.retry.IsZero() {
		s.warn(fmt.Sprintf("store the imports: %v; until a retry succeeds, a restart may import again", err))
	}
	s.retry = now.Add(2 * expansionTimeout)
}

func (s *expansionSaver) save() (err error) {
	if s.dir != "" {
		err = durable.WriteFile(filepath.Join(s.dir, expansionName), []byte(s.record), 0o600)
	}
	if s.bucket == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), expansionTimeout)
	defer cancel()
	return errors.Join(err, s.bucket.Store.Put(ctx, expansionName, strings.NewReader(s.record), int64(len(s.record))))
}

// forgetExpansion removes the record from a state directory.
func forgetExpansion(dir string) error {
	return unlessMissing(os.Remove(filepath.Join(dir, expansionName)))
}
