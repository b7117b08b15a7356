package lease

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/blob"
)

// objectName names the lease in a store that is no [blob.Leaser].
const objectName = "lease"

// maxObjectBytes limits the part of that object that is read.
const maxObjectBytes = 1 << 20

// An object is a lease in a store without conditional writes. The last writer wins.
type object struct{ store blob.Store }

func (o object) ReadLease(ctx context.Context) (string, error) {
	body, err := o.store.Get(ctx, objectName, 0, -1)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer body.Close()
	value, err := io.ReadAll(io.LimitReader(body, maxObjectBytes))
	return string(value), err
}

func (o object) SwapLease(ctx context.Context, _, value string) (bool, error) {
	if value == "" {
		return true, o.store.Delete(ctx, []string{objectName})
	}
	return true, o.store.Put(ctx, objectName, strings.NewReader(value), int64(len(value)))
}
