package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/flyball-stream/flyball/dataflow/durable"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A ledger is a file in the state directory in which a sink notes what it has written and committed
// on this host. Brokers forget both after a week. The ledger only adds knowledge: if it is missing or
// has gaps, the sink asks the brokers. The methods of a nil ledger know nothing.
//
// Checkpoints wait for the file. Of the commits between two checkpoints only the first does, which marks
// its topic as active. These invariants hold through any crash:
//
//   - Before a checkpoint or commit with records is durable, the file has its number in Written, or its
//     topic in Active. An attempt assumes that an active topic has records of all that it could restore.
//     So a flow that goes back never repeats records unasked.
//   - Before a checkpoint is durable, Written is exact up to it, and no earlier commit leaves a topic
//     active. So the mark refuses only a checkpoint after which records were in fact written.
//   - A transaction is noted as committed only after the brokers have confirmed it. No sync can close the
//     gap between the two, so waiting for one protects nothing. While a topic is active, commits are
//     noted in a [commitFile], which syncs in the background.
//
// Releases that know neither Active nor the commitFile read the ledger correctly. They restore only
// checkpoints, and Written is above each checkpoint that records have followed.
type ledger struct {
	path     string
	restored uint64
	recent   commitFile

	mu      sync.Mutex
	entries ledgerEntries
	changes int // number of changes of entries that the file must get

	saving sync.Mutex
	saved  int // number of changes in the file
}

// ledgerEntries is the content of a ledger. It is stored as JSON.
type ledgerEntries struct {
	// Generation is the latest attempt in which this host had all writers.
	Generation uint64 `json:"generation"`
	// Written has the latest checkpoint with records for each topic. The name is empty if records name
	// their topics. Written is complete for the checkpoints after Since.
	Since   uint64            `json:"since"`
	Written map[string]uint64 `json:"written"`
	// Active has the topics that may have records of later commits than Written says.
	Active map[string]bool `json:"active,omitempty"`
	// Committed has the latest committed transaction of each writer, see token.writer. A writer's
	// transactions are committed in order.
	Committed map[string]commitEntry `json:"committed"`
	// Opened is a transactional ID of the latest attempt that has opened writers on this host, for a [sweep].
	Opened string `json:"opened,omitempty"`
}

type commitEntry struct {
	Checkpoint uint64 `json:"checkpoint"`
	Healed     bool   `json:"healed,omitempty"` // see markHealed
}

// openLedger reads the ledger for an attempt. It returns nil if the site has no directory.
// IsComplete says whether the attempt will note all records of the step in it.
func openLedger(at site, isComplete bool) (*ledger, error) {
	if at.Dir == nil {
		return nil, nil
	}
	dir, err := at.Dir()
	if err != nil {
		return nil, err
	}
	l := &ledger{path: filepath.Join(dir, "ledger.json"), restored: at.Restored}
	text, err := os.ReadFile(l.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err == nil && json.Unmarshal(text, &l.entries) != nil {
		at.log().Warn("ignored a corrupt file; the brokers will be asked instead", "path", l.path)
		l.entries = ledgerEntries{}
	}

	e := &l.entries
	if e.Written == nil || e.Committed == nil {
		*e = ledgerEntries{Written: map[string]uint64{}, Committed: map[string]commitEntry{}}
	}
	for topic := range e.Active {
		e.Written[topic] = max(e.Written[topic], latestOf(at.Kept))
	}
	e.Active = map[string]bool{}
	l.recent.path = filepath.Join(dir, "commits")
	if err := l.recent.mergeInto(e.Committed); err != nil {
		return nil, err
	}
	if e.Generation == 0 || at.Generation != e.Generation && at.Generation != e.Generation+1 {
		e.Since = max(e.Since, latestOf(at.Kept)) // attempts in between may have written anything
	}
	if !isComplete {
		return l, nil
	}
	return l, l.update(func(e *ledgerEntries) bool {
		e.Generation = at.Generation
		return true
	})
}

// latestOf returns the latest of ascending checkpoints, or 0.
func latestOf(kept []uint64) uint64 {
	if len(kept) == 0 {
		return 0
	}
	return kept[len(kept)-1]
}

// noteWritten notes that a checkpoint, or a commit between checkpoints, has records for a topic. It must
// return before that is durable.
func (l *ledger) noteWritten(topic string, checkpoint uint64, isInterim bool) error {
	return l.update(func(e *ledgerEntries) bool {
		isNew, wasActive := checkpoint > e.Written[topic], e.Active[topic]
		e.Written[topic] = max(e.Written[topic], checkpoint)
		if isInterim {
			e.Active[topic] = true
			return !wasActive
		}
		delete(e.Active, topic)
		return isNew || wasActive
	})
}

// noteOpened notes the prefix, the generation and the last subtask of an attempt, before a writer uses them.
func (l *ledger) noteOpened(prefix string, p operator.Place) error {
	p.Subtask = max(p.Subtask, p.Parallelism-1)
	return l.update(func(e *ledgerEntries) bool {
		before := e.Opened
		e.Opened = transactionID(prefix, p, 0)
		return e.Opened != before
	})
}

// opened returns the ID that noteOpened has noted last, or "".
func (l *ledger) opened() string {
	if l == nil {
		return ""
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.entries.Opened
}

// isActive reports whether a commit since the latest checkpoint has records.
func (l *ledger) isActive() bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries.Active) > 0
}

// A ledgerFlush is the transaction of a writer without records, at a checkpoint while the ledger is active.
type ledgerFlush struct{ ledger *ledger }

// Persist stores the exact entries. It returns no token.
func (f ledgerFlush) Persist(context.Context) ([]byte, error) {
	return nil, f.ledger.update(func(e *ledgerEntries) bool {
		wasActive := len(e.Active) > 0
		clear(e.Active)
		return wasActive
	})
}

// isUntouched reports whether it is certain that no checkpoint after the restored one has records for
// a topic.
func (l *ledger) isUntouched(topic string) bool {
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for written, checkpoint := range l.entries.Written {
		if checkpoint > l.restored && (written == topic || written == "" || topic == "") {
			return false
		}
	}
	return l.entries.Since <= l.restored
}

// noteCommitted notes that a transaction is committed. Once a later checkpoint than the restored one
// is durable, the entries of the restored one are dropped.
func (l *ledger) noteCommitted(k token, healed bool) error {
	isActive := false
	err := l.update(func(e *ledgerEntries) bool {
		if k.Checkpoint > l.restored {
			maps.DeleteFunc(e.Committed, func(_ string, c commitEntry) bool { return c.Checkpoint <= l.restored })
		}
		e.Committed[k.writer()] = commitEntry{k.Checkpoint, healed}
		isActive = len(e.Active) > 0
		return !isActive
	})
	if err != nil || !isActive {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.recent.write(l.entries.Committed); err != nil {
		return fmt.Errorf("note the sink's commit in the state directory: %w", err)
	}
	return nil
}

// committed returns the entry that says that a transaction is committed.
func (l *ledger) committed(k token) (c commitEntry, ok bool) {
	if l == nil {
		return c, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	c, ok = l.entries.Committed[k.writer()]
	return c, ok && k.Checkpoint <= c.Checkpoint
}

// update calls change, which reports whether the file must get the change, and returns when all such
// changes are durable. Writers that update at the same time share one write.
func (l *ledger) update(change func(*ledgerEntries) bool) error {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	if change(&l.entries) {
		l.changes++
	}
	wanted := l.changes
	l.mu.Unlock()

	l.saving.Lock()
	defer l.saving.Unlock()
	if l.saved >= wanted {
		return nil
	}
	l.mu.Lock()
	text, _ := json.Marshal(l.entries) // strings and numbers can always be encoded
	changes := l.changes
	l.mu.Unlock()

	if err := durable.WriteFile(l.path, text, 0o600); err != nil {
		return fmt.Errorf("note the sink's output in the state directory: %w", err)
	}
	l.saved = changes
	return nil
}
