//go:build system

package stack

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"path/filepath"
	"testing/synctest"
	"time"

	"github.com/flyball-stream/flyball/actors"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/blob/blobtest"
	nodev1alpha "github.com/flyball-stream/flyball/proto/node/v1alpha"
	"github.com/flyball-stream/flyball/test/draw"
)

// An archive is an exported checkpoint, or the copy of a bucket.
type archive struct {
	job    *job
	id     uint64
	data   []byte
	bucket blob.Store // nil for an export
}

// exportCheckpoints exports the savepoints and the latest checkpoint of each job of the script.
func (w *world) exportCheckpoints() (all []archive) {
	for _, j := range w.jobs[:len(w.story.jobs)] {
		var own []archive
		w.demand("export", "the checkpoints of job "+j.name+" are exported", func() error {
			own = nil
			for _, id := range j.ledger.promised() {
				data, err := w.export(j, id)
				if err != nil {
					w.sleep(2 * time.Second)
					return err
				}
				own = append(own, archive{job: j, id: id, data: data})
			}
			return nil
		})
		all = append(all, own...)
		if j.has("bucket") {
			all = append(all, w.copyBucket(j))
		}
	}
	return all
}

// copyBucket returns the bucket of a job as it is now.
func (w *world) copyBucket(j *job) archive {
	synctest.Wait() // nobody writes
	a, ctx := archive{job: j, id: j.durable(), bucket: blobtest.NewMemory()}, context.Background()
	for o, err := range j.bucket.List(ctx, "") {
		w.must("list a bucket", err)
		body, err := j.bucket.Get(ctx, o.Name, 0, o.Size)
		w.must("read a bucket", err)
		b, err := io.ReadAll(body)
		w.must("copy a bucket", errors.Join(err, body.Close(), a.bucket.Put(ctx, o.Name, bytes.NewReader(b), o.Size)))
	}
	return a
}

func (w *world) export(j *job, id uint64) (data []byte, err error) {
	err = w.call(func() error {
		ctx, cancel := context.WithTimeout(context.Background(), requestTime)
		defer cancel()
		q := &nodev1alpha.ExportCheckpointRequest{Name: j.name, Checkpoint: id}
		parts, err := w.clientOf(w.machineAt(j.via())).ExportCheckpoint(ctx, q)
		if err != nil {
			return err
		}
		for parts.Receive() {
			data = append(data, parts.Msg().Data...)
		}
		return errors.Join(parts.Err(), parts.Close())
	})
	return data, err
}

// checkArchive restores an archive in a single process, and lets that read the rest of the input. Its output must be
// exactly what the cluster had not committed with that checkpoint.
func (w *world) checkArchive(a archive) {
	defer w.pauseHits()()
	cfg := actors.Config{
		Dir: filepath.Join(w.t.TempDir(), "state"), CheckpointInterval: time.Second, StoreBytes: storeBytes,
	}
	if a.bucket != nil {
		cfg.Bucket = &actors.Bucket{Store: a.bucket, URL: "mem://bucket/" + a.job.name}
		w.count("restored bucket")
	} else {
		m, err := snapshot.Import(context.Background(), snapshot.Config{Dir: cfg.Dir}, bytes.NewReader(a.data))
		w.judge.demand(err == nil, "export", "checkpoint %d of job %s: %v", a.id, a.job.name, err)
		w.count("restored " + m.Kind.String())
	}
	err := resume(a.job.flow, a.job.confirmation(a.id), cfg)
	w.judge.demand(err == nil, "right restore", "job %s, resumed from checkpoint %d: %v", a.job.name, a.id, err)
}

// resume runs a fork of a flow from a checkpoint to its end, and checks the output.
func resume(flow *draw.Flow, from confirmation, cfg actors.Config) error {
	if from.output == nil {
		return errors.New("it has not been confirmed")
	}
	fork, err := flow.Fork(*from.output)
	if err == nil {
		err = fork.Expect(from.release)
	}
	if err != nil {
		return err
	}
	g, err := fork.Graph(draw.Program{Release: from.release})
	if err != nil {
		return err
	}
	run, err := actors.New(g, cfg)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	go func() {
		for ; ctx.Err() == nil; time.Sleep(step) {
			if copied, _, all := fork.Progress(); copied >= all && run.Stats().Checkpoints.Completed > 0 {
				run.Drain()
				return
			}
		}
	}()
	return cmp.Or(run.Run(ctx), run.Close(), fork.Check(true))
}
