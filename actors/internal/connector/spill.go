package connector

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/actors/snapshot/remote"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// NewSpill returns the spill of an attempt with a state directory, and with a bucket unless store is nil.
func NewSpill(dir string, store blob.Store, url string, g snapshot.Generation, log *slog.Logger) operator.Spill {
	files := fileSpill(filepath.Join(dir, filesDir, "%spill")) // no name of a step is escaped to that
	if store == nil {
		return files
	}
	b := remote.New(store, url, log)
	b.Trust()
	return bucketSpill{&remote.Spill{Bucket: b, Generation: g}, files}
}

// A fileSpill is a spill in a directory.
type fileSpill string

func (fileSpill) HasBucket() bool                  { return false }
func (fileSpill) CheckFence(context.Context) error { return nil }

func (s fileSpill) path(name string) string { return filepath.Join(string(s), name) }

func (s fileSpill) Put(_ context.Context, name string, data []byte) error {
	if err := durable.MakeDir(string(s)); err != nil {
		return err
	}
	return durable.WriteFile(s.path(name), data, 0o600)
}

func (s fileSpill) Get(_ context.Context, name string) ([]byte, error) {
	return os.ReadFile(s.path(name))
}

func (s fileSpill) List(_ context.Context, prefix string) (names []string, err error) {
	entries, err := os.ReadDir(string(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			names = append(names, e.Name())
		}
	}
	return names, err
}

func (s fileSpill) Delete(_ context.Context, names []string) error {
	for _, name := range names {
		if err := os.Remove(s.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// A bucketSpill is a spill in a bucket. It also has the files of earlier runs without a bucket.
type bucketSpill struct {
	*remote.Spill
	files fileSpill
}

func (bucketSpill) HasBucket() bool { return true }

// Get uploads the data if it finds it in a file.
func (s bucketSpill) Get(ctx context.Context, name string) ([]byte, error) {
	data, err := s.files.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return s.Spill.Get(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	return data, s.Put(ctx, name, data)
}

func (s bucketSpill) List(ctx context.Context, prefix string) ([]string, error) {
	files, filesErr := s.files.List(ctx, prefix)
	objects, err := s.Spill.List(ctx, prefix)
	return append(files, objects...), errors.Join(filesErr, err)
}

func (s bucketSpill) Delete(ctx context.Context, names []string) error {
	return errors.Join(s.files.Delete(ctx, names), s.Spill.Delete(ctx, names))
}
