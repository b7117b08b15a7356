package remote

import (
	"context"
	"strings"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// spillDir has the spilled output of sinks. Their tokens name its objects, so sinks delete them, and a [Writer] does
// not.
const spillDir = "spill/"

// A Spill is the part of a bucket in which sinks keep output. It serves an operator.Spill.
type Spill struct {
	Bucket     *Bucket
	Generation snapshot.Generation // of the attempt
}

// Put stores an object.
func (s *Spill) Put(ctx context.Context, name string, data []byte) error {
	return s.Bucket.put(ctx, spillDir+name, data)
}

// Get reads an object.
func (s *Spill) Get(ctx context.Context, name string) ([]byte, error) {
	return s.Bucket.readAll(ctx, spillDir+name)
}

// List returns the names that begin with prefix.
func (s *Spill) List(ctx context.Context, prefix string) (names []string, err error) {
	objects, err := s.Bucket.list(ctx, spillDir+prefix)
	for _, o := range objects {
		names = append(names, strings.TrimPrefix(o.Name, spillDir))
	}
	return names, err
}

// Delete removes objects.
func (s *Spill) Delete(ctx context.Context, names []string) error {
	var objects []string
	for _, name := range names {
		objects = append(objects, spillDir+name)
	}
	return s.Bucket.delete(ctx, objects)
}

// CheckFence returns [ErrFenced] if the bucket has an owner of a later generation. It returns nil if the bucket does
// not answer.
func (s *Spill) CheckFence(ctx context.Context) error {
	for o := range s.Bucket.store.List(ctx, ownersDir) {
		if owner, ok := parseStamp(ownersDir, o.Name); ok && owner.generation > s.Generation {
			return s.Bucket.fenced(owner)
		}
	}
	return nil
}
