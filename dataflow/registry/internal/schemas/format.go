package schemas

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

var header sr.ConfluentHeader

// A Format has the common part of all formats with a registry. Several goroutines may use it at the
// same time.
type Format struct {
	Client
	Invalid  error                    // why no record can have the format
	Register func() (*Version, error) // registers or finds a sink's schema

	isSink  bool // the format belongs to a sink
	mu      sync.Mutex
	version atomic.Pointer[Version] // nil before it is known
}

var _ interface {
	operator.Checker
	operator.Starter
} = (*Format)(nil)

// A Version is the schema in the registry with which a sink writes.
type Version struct {
	Header []byte // the start of each value
	Schema any    // what the format needs to encode the rest
}

// Header returns the start of a value: the ID of its schema, and the index of its message if there is one.
func Header(id int, index []int) []byte {
	b, _ := header.AppendEncode(nil, id, index) // AppendEncode never returns an error
	return b
}

// CheckDecode returns an error if no record can be decoded.
func (f *Format) CheckDecode() error {
	if f.Invalid == nil && f.Subject.Name == "" {
		return errors.New("the subject of the schema registry has no name")
	}
	return f.Invalid
}

// CheckAppend returns an error if no record can be encoded. It also marks the format as one of a
// sink.
func (f *Format) CheckAppend() error {
	f.isSink = true
	return f.CheckDecode()
}

// Start checks that the registry can be reached, and registers the schema of a sink.
func (f *Format) Start(ctx context.Context, s operator.Site) error {
	if err := f.start(ctx, s); err != nil {
		return err
	}
	if f.isSink {
		f.version.Store(nil)
		if _, err := f.Version(); err != nil {
			return err
		}
	}
	f.noteStarted()
	return nil
}

// Check is like Start, but only asks whether the registry would take the schema.
func (f *Format) Check(ctx context.Context, t operator.Trial) error {
	if err := f.start(ctx, t.Site()); err != nil || !f.isSink {
		return err
	}
	f.isTrial = !f.Subject.Server.ReadOnly
	defer func() { f.isTrial = false }()
	_, err := f.Register()
	return err
}

// Version returns the schema of a sink. The first call registers it.
func (f *Format) Version() (*Version, error) {
	if v := f.version.Load(); v != nil || f.Invalid != nil {
		return v, f.Invalid
	}
	f.mu.Lock()
	defer f.mu.Unlock()

	if v := f.version.Load(); v != nil {
		return v, nil
	}
	v, err := f.Register()
	if err == nil {
		f.version.Store(v)
	}
	return v, err
}

// CutHeader returns the ID of the schema at the start of a value, and the rest of the value.
func (f *Format) CutHeader(data []byte) (id int, rest []byte, err error) {
	if f.Invalid != nil {
		return 0, nil, f.Invalid
	}
	if id, rest, err = header.DecodeID(data); err != nil {
		return 0, nil, errors.New("the value does not begin with the ID of a schema, a zero byte and four more; use " +
			"the format in which it was written")
	}
	return id, rest, nil
}

// A Cache has a value for each schema. Several goroutines may use it at the same time.
type Cache[V any] struct {
	values atomic.Pointer[map[int]V] // replaced by a larger map, but never changed
	mu     sync.Mutex
}

// Get returns the value for the schema with an ID. It calls make for the first request. If make
// fails, the next request calls it again.
func (k *Cache[V]) Get(id int, make func(id int) (V, error)) (V, error) {
	if v, ok := k.find(id); ok {
		return v, nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()

	if v, ok := k.find(id); ok {
		return v, nil
	}
	v, err := make(id)
	if err != nil {
		return v, err
	}

	next := map[int]V{id: v}
	if have := k.values.Load(); have != nil {
		maps.Copy(next, *have)
	}

	k.values.Store(&next)
	return v, nil
}

func (k *Cache[V]) find(id int) (v V, ok bool) {
	if have := k.values.Load(); have != nil {
		v, ok = (*have)[id]
	}
	return v, ok
}
