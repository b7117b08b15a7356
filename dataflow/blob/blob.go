// Package blob defines the stores in which Flyball keeps checkpoints that outlive all disks, such as the buckets of an
// object store.
//
// [OpenDir] opens a directory, for file:// URLs. The module dataflow/objects opens s3:// URLs, and
// dataflow/postgres postgres:// URLs. To add another kind, implement [Store], and test it with package blobtest.
package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/url"
	"strings"
	"unicode"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A Store has named objects. It is safe for concurrent use. Once Put or Delete has returned without an error, every
// later Get and List shows its effect, in all processes: writers fence each other by that.
//
// Names are relative to the URL of the store, and pass [CheckName]. No name is the directory of another.
//
// A store retries little, and returns as soon as the context ends. Its caller retries, and gives up a request when no
// bytes pass through its body or its reader. Errors that no retry mends, such as a wrong key or a missing bucket, are
// marked with [operator.Permanent] and name a remedy. A Put or Delete that has failed may still take effect.
//
// A store that takes hundreds of small writes in a second says so as an [operator.CommitCoster]. A flow in one process
// then also puts the commits between its checkpoints there.
type Store interface {
	// Put stores the first size bytes of body durably, whole or not at all. It replaces an object of that name. It
	// may read body more than once, but not after it has returned.
	Put(ctx context.Context, name string, body io.ReaderAt, size int64) error

	// Get reads n bytes from offset, or all from there if n is negative. The reader ends early without an error only
	// where the object ends, and it fails when the context ends. The error for a missing object wraps
	// [fs.ErrNotExist]. No other error does, least of all that for a missing bucket.
	Get(ctx context.Context, name string, offset, n int64) (io.ReadCloser, error)

	// List yields the objects whose names begin with prefix, in any order. It ends after the first error.
	List(ctx context.Context, prefix string) iter.Seq2[Object, error]

	// Delete removes objects. Missing objects are no error.
	Delete(ctx context.Context, names []string) error
}

// A Shared is a [Store] whose URL names a place for many jobs, such as a database.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Shared interface {
	// ForJob returns the part of the store for a job, and the prefix that sets it apart. That is the name of the job,
	// unless the URL has a prefix.
	ForJob(name string) (_ Store, prefix string)
}

// A Leaser is a [Store] with a register for the lease by which replicas elect their leader. In other stores the lease
// is an object, which two replicas may both write before one of them gives way.
//
// The value need not survive a crash of the store.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Leaser interface {
	// ReadLease returns the value of the register, which is empty at first.
	ReadLease(ctx context.Context) (string, error)
	// SwapLease atomically replaces the value if it is old or empty, and reports whether it has.
	SwapLease(ctx context.Context, old, value string) (swapped bool, err error)
}

// A Fallible is a [Store] that may lose its latest writes, as a database does in a failover or a restore. With each
// write it then loses all that have begun after that one had returned.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Fallible interface {
	// Given returns a view of the store whose Put and Delete take effect only if all of some distinct objects exist,
	// and otherwise return [ErrLost]. The check and the write are one transaction. Delete also checks if it has no name.
	// Unless started is 0, they also return [ErrReplaced] on a server with another value of Started.
	Given(names []string, started int64) Store
	// Server describes the server that has the store now.
	Server(ctx context.Context) (operator.Primary, error)
}

// ErrLost is the error of a [Fallible] store that lacks an object which a write requires.
var ErrLost = errors.New("the store has lost its latest writes, in a failover or a restore")

// ErrReplaced is the error of a [Fallible] store that is no longer on the server which a write requires.
var ErrReplaced = errors.New("the server has restarted or failed over")

// A Reloader is a [Store] with credentials in its URL, which may be rotated while a flow runs.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Reloader interface {
	// ReloadWith gives the store a function that reads the URL again. It is called before any other method.
	ReloadWith(latest func() (*url.URL, error))
}

// An Auditor is a [Store] that can tell whether others have access to it.
//
// It is for the engine and the built-in connectors, and may change in any release.
type Auditor interface {
	// Audit returns a warning with its remedy, or "". It is called when a run begins to write.
	Audit(ctx context.Context) (warning string, err error)
}

// An Object is an entry of a listing.
type Object struct {
	Name string
	Size int64
	// IsArchived says that the object is in a storage class from which it must be restored before Get can read it.
	IsArchived bool
}

// ErrArchived is wrapped by the error of Get for an object that must be restored from an archive first.
var ErrArchived = errors.New("the object is archived; let no lifecycle rule archive checkpoints")

// An Opener returns the store that a URL names. It need not contact the store, so the first request may be the first
// to report a missing bucket.
type Opener func(*url.URL) (Store, error)

// CheckName returns a permanent error unless name can name an object in every store: it is UTF-8, and its elements are
// separated by single slashes, are not empty, do not begin with a dot and contain no backslash or control character.
func CheckName(name string) error {
	if !fs.ValidPath(name) || strings.Contains("/"+name, "/.") || strings.Contains(name, `\`) ||
		strings.ContainsFunc(name, unicode.IsControl) {
		return operator.Permanent(fmt.Errorf("invalid name for the checkpoint store: %q; want one like packs/a-1", name))
	}
	return nil
}
