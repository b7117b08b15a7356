package inspect

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/actors/internal/feed"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// ErrNotListable says that the flow lets clients read only single keys of a table.
var ErrNotListable = errors.New("not listable")

// maxWatchedKey is the length of the longest encoded key that a client may watch.
const maxWatchedKey = 4 << 10

// Watch returns the stream of a key in a table that the flow serves, or of the whole table if the key is nil. The
// caller must close it. It fails like [Inspector.ReadRow], or with [ErrNotListable] or [feed.ErrLimit].
func (x Inspector) Watch(ctx context.Context, table string, key *string) (*feed.Watcher, error) {
	served, err := x.served(table)
	switch {
	case err != nil:
		return nil, err
	case key == nil:
		return x.watch(ctx, table, nil)
	}
	return x.watch(ctx, table, func() ([]byte, uint64, error) { return served.ParseKey(*key) })
}

// WatchValues is Watch for a table with certain types. The key is a value of the first type, or nil.
func (x Inspector) WatchValues(
	ctx context.Context, table string, keyType, rowType reflect.Type, key any,
) (*feed.Watcher, error) {
	served, err := x.served(table)
	if err != nil {
		return nil, err
	}
	switch k, r := served.Types(); {
	case k != keyType || r != rowType:
		return nil, fmt.Errorf("table %q has keys of type %v and rows of type %v, not %v and %v", table, k, r, keyType,
			rowType)
	case key == nil:
		return x.watch(ctx, table, nil)
	}
	return x.watch(ctx, table, func() ([]byte, uint64, error) { return served.EncodeKey(key) })
}

// watch watches the key whose encoding and hash encode returns, or the whole table if that is nil.
func (x Inspector) watch(
	ctx context.Context, table string, encode func() ([]byte, uint64, error),
) (*feed.Watcher, error) {
	q := feed.Request{Step: x.job.Graph.Step(table), Ended: x.job.Ended, TakesNoCheckpoints: x.job.TakesNoCheckpoints}
	if encode == nil && !q.Step.IsListable {
		return nil, fmt.Errorf("table %q is %w; watch one key, or %s", table, ErrNotListable,
			remedy.Say("give dataflow.Serve the option dataflow.Listable"))
	}
	if encode != nil {
		key, err := encodeKey(table, encode)
		if err != nil {
			return nil, err
		}
		if len(key.Data) > maxWatchedKey {
			return nil, fmt.Errorf("table %q: %w: a watched key may have %d bytes, and this one has %d; look it up "+
				"instead", table, ErrBadKey, maxWatchedKey, len(key.Data))
		}
		q.Key = &key
	}
	w, err := x.job.Host.Feeds.Watch(ctx, q)
	if err != nil {
		return nil, fmt.Errorf("watch table %q: %w", table, err)
	}
	return w, nil
}

// encodeKey calls encode, which may call the user's code.
func encodeKey(table string, encode func() ([]byte, uint64, error)) (key operator.ServedKey, err error) {
	err = operator.Call(func() (err error) {
		key.Data, key.Hash, err = encode()
		return err
	})
	if err != nil {
		return key, fmt.Errorf("table %q: %w: %w", table, ErrBadKey, err)
	}
	return key, nil
}
