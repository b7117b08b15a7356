package command

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/actors/stats"
	"github.com/flyball-stream/flyball/dataflow/durable"
)

// inBucket reports whether a command on checkpoints works on a bucket. A state directory comes first, because the
// environment of a flow may name both.
func (a *app) inBucket() bool { return a.settings.State == "" && a.settings.CopiesURL != "" }

// needCheckpoints returns an error if the command line names neither a state directory nor a bucket.
func (a *app) needCheckpoints() error { return a.needCheckpointsOr("") }

// needCheckpointsOr is needCheckpoints with a further choice for the error.
func (a *app) needCheckpointsOr(other string) error {
	if s := &a.settings; s.State != "" && s.CopiesURL != "" {
		a.warn(fmt.Sprintf(`using the state directory %s; for the checkpoints at -copies-url, pass -state ""`, s.State))
	}
	if err := a.needState(); err != nil && !a.inBucket() {
		return usagef("%w%s, or a checkpoint store with -copies-url URL", err, other)
	}
	return nil
}

// survey lists the bucket. It does not claim the bucket.
func (a *app) survey(ctx context.Context) (*remote.Bucket, *remote.Survey, error) {
	store, url, err := a.openBlobs(a.settings.CopiesURL, a.jobName())
	if err != nil {
		return nil, nil, usagef("-copies-url: %w", err)
	}
	words := stats.StoreAt(url)
	defer a.showProgress("listing the checkpoints in "+words.Name, nil)()
	b := remote.New(store, url, a.logger())
	s, err := b.Survey(ctx)
	switch {
	case err != nil:
	case s.IsEmpty() && words.IsDatabase:
		err = fmt.Errorf("%s holds no checkpoints; name the job with -job. By default, a job has the name of its "+
			"flow or script", url)
	case s.IsEmpty():
		err = fmt.Errorf("%s holds no checkpoints; give the -copies-url that the flow ran with", url)
	case s.IsBehind():
		a.warn(words.Name + " may be behind the flow, so sinks may have the output of later checkpoints")
	}
	return b, s, err
}

// bucketCheckpoints is readCheckpoints for the bucket.
func (a *app) bucketCheckpoints(ctx context.Context) ([]*snapshot.Manifest, error) {
	b, s, err := a.survey(ctx)
	if err != nil {
		return nil, err
	}
	defer a.showProgress("reading the manifests", nil)()
	return b.Manifests(ctx, s)
}

func (a *app) deleteInBucket(ctx context.Context, id uint64) error {
	b, s, err := a.survey(ctx)
	if err != nil {
		return err
	}
	if err := b.DeleteSavepoint(ctx, s, id, a.deleteFlags.Force); err != nil {
		return fmt.Errorf("delete checkpoint %d: %w", id, err)
	}
	return a.printOutcome(id, "is deleted from "+b.Words().Name+"; the flow's next start frees its space, or uploads "+
		"it again if the state directory has it")
}

func (a *app) exportFromBucket(ctx context.Context, id uint64, path string) error {
	if _, err := os.Lstat(path); err == nil && path != "-" { // before the download
		return fmt.Errorf("export checkpoint %d: %s exists; name a new file", id, path)
	}
	return a.withDownload(ctx, id, func(s *snapshot.Store, id uint64) error {
		done, err := a.writeArchive(ctx, s, id, path)
		if err != nil {
			return err
		}
		return a.printOutcome(id, done)
	})
}

// chooseDownload returns id, or for 0 the latest checkpoint or commit of a bucket. It warns if the choice is the newest
// checkpoint and lacks commits.
func (a *app) chooseDownload(ctx context.Context, b *remote.Bucket, s *remote.Survey, id uint64) (uint64, error) {
	if id != 0 && id != s.Newest() {
		return id, nil
	}
	switch latest, err := b.Latest(ctx, s); {
	case errors.As(err, new(snapshot.Damage)):
		a.warn(fmt.Sprintf("the latest commits are lost; this is the state before them: %v", err))
	case err != nil:
		return 0, err
	case latest == 0:
		return 0, errors.New("the flow has taken no checkpoint yet")
	case id == 0:
		return latest, nil
	case latest > id:
		a.warn(fmt.Sprintf("checkpoint %d lacks the commits after it; to include them, name %d", id, latest))
	}
	return s.Newest(), nil
}

// withDownload calls f with a temporary state directory that has a checkpoint or commit of the bucket, or the latest
// for 0, and with its number.
func (a *app) withDownload(ctx context.Context, id uint64, f func(*snapshot.Store, uint64) error) (err error) {
	b, s, err := a.survey(ctx)
	if err != nil {
		return err
	}
	if id, err = a.chooseDownload(ctx, b, s, id); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "flyball-download-")
	if err != nil {
		return fmt.Errorf("%w; set TMPDIR to a directory with room for the checkpoint", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	defer durable.MarkTemporary(dir)()

	read := &counter{}
	done := a.showProgress("downloading the checkpoint", read)
	store, err := b.Copy(ctx, s, id, dir, func(p remote.Progress) { read.bytes.Store(p.Done) })
	done()
	if err != nil {
		return fmt.Errorf("download checkpoint %d: %w", id, err)
	}
	return errors.Join(f(store, id), store.Close())
}

// errNeedsOwner is the error of a command that would have to write the bucket's catalogue.
func (a *app) errNeedsOwner(remedy string) error {
	return usagef("%s: only the flow itself may add checkpoints at -copies-url, because a second writer would stop "+
		"it; %s", a.call(), remedy)
}
