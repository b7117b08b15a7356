package memdb

import (
	"bytes"
	"context"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

var _ interface {
	blob.Store
	blob.Fallible
} = Conn{}

// Given implements [blob.Fallible].
func (c Conn) Given(names []string, started int64) blob.Store {
	c.required, c.started = names, started
	return c
}

// Put implements [blob.Store].
func (c Conn) Put(ctx context.Context, name string, body io.ReaderAt, size int64) error {
	data := make([]byte, size)
	if _, err := io.ReadFull(io.NewSectionReader(body, 0, size), data); err != nil {
		return err
	}
	return c.change(ctx, "put", []string{name}, func(ctx context.Context) error {
		return c.db.objects.Put(ctx, name, bytes.NewReader(data), size)
	})
}

// Delete implements [blob.Store].
func (c Conn) Delete(ctx context.Context, names []string) error {
	return c.change(ctx, "delete", names, func(ctx context.Context) error { return c.db.objects.Delete(ctx, names) })
}

// change calls f, which changes some objects, if the required ones exist.
func (c Conn) change(ctx context.Context, verb string, names []string, f func(context.Context) error) error {
	return c.transact(ctx, verb+" "+strings.Join(names, " "), func() error {
		before := c.db.objects.Objects()
		if slices.ContainsFunc(c.required, func(name string) bool { return before[name] == nil }) {
			return blob.ErrLost
		}
		if c.started != 0 && c.started != c.db.primary.Started {
			return blob.ErrReplaced
		}
		if err := f(context.WithoutCancel(ctx)); err != nil || len(names) == 0 {
			return err
		}
		old := map[string][]byte{}
		for _, name := range names {
			old[name] = before[name]
		}
		c.db.record(func() {
			for name, content := range old {
				c.db.objects.Set(name, content)
			}
		})
		return nil
	})
}

// Get implements [blob.Store].
func (c Conn) Get(ctx context.Context, name string, offset, n int64) (r io.ReadCloser, err error) {
	err = c.transact(ctx, "get "+name, func() (err error) {
		r, err = c.db.objects.Get(ctx, name, offset, n)
		return err
	})
	return r, err
}

// List implements [blob.Store].
func (c Conn) List(ctx context.Context, prefix string) iter.Seq2[blob.Object, error] {
	return func(yield func(blob.Object, error) bool) {
		var all []blob.Object
		err := c.transact(ctx, "list "+prefix, func() error {
			for o, err := range c.db.objects.List(ctx, prefix) {
				if err != nil {
					return err
				}
				all = append(all, o)
			}
			return nil
		})
		if err != nil {
			yield(blob.Object{}, err)
			return
		}
		for _, o := range all {
			if !yield(o, nil) {
				return
			}
		}
	}
}

// Cheap is a connection whose store also takes the commits between checkpoints.
type Cheap struct{ Conn }

// CommitCost implements [operator.CommitCoster].
func (Cheap) CommitCost() operator.CommitCost { return operator.Cheap }
