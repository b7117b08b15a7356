package objects

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A ledger stores which tokens of the latest checkpoint were committed. Whenever a flow starts, it
// commits the tokens of that checkpoint again. With the ledger, Commit can skip them without asking
// the store about each object. It also does not bring back objects that users have deleted since.
//
// The ledger is on the host that commits. On another host, Commit looks at the objects in the store
// instead.
type ledger struct {
	path string

	mu      sync.Mutex
	entries entries
}

// entries is the stored form of a ledger.
type entries struct {
	Checkpoint uint64   `json:"checkpoint"` // of the latest token
	Tokens     []string `json:"tokens"`     // IDs of the tokens of that checkpoint
}

func openLedger(site operator.Site) (*ledger, error) {
	if site.Dir == nil { // of a check on another host
		return &ledger{}, nil
	}
	dir, err := site.Dir()
	if err != nil {
		return nil, err
	}
	l := &ledger{path: filepath.Join(dir, "committed.json")}
	b, err := os.ReadFile(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err == nil && json.Unmarshal(b, &l.entries) != nil {
		l.entries = entries{} // earlier releases did not sync it
	}
	return l, err
}

// has reports whether the token was committed.
func (l *ledger) has(k token) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.entries.Tokens, k.id())
}

// isOlder reports whether tokens of a later checkpoint were committed.
func (l *ledger) isOlder(k token) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return k.Checkpoint < l.entries.Checkpoint
}

// add adds a committed token, and forgets tokens of earlier checkpoints.
func (l *ledger) add(k token) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case k.Checkpoint < l.entries.Checkpoint:
		return nil
	case k.Checkpoint > l.entries.Checkpoint:
		l.entries = entries{Checkpoint: k.Checkpoint}
	}
	l.entries.Tokens = append(l.entries.Tokens, k.id())

	b, err := json.Marshal(l.entries)
	if err != nil {
		return err
	}
	return durable.WriteFile(l.path, b, 0o666)
}
