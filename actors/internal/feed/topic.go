package feed

import (
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// A topic is a whole table or one key of it, with the changes that some of its watchers have yet to read. The lock of
// the hub guards it.
type topic struct {
	feed     *feed
	key      *operator.ServedKey // nil for the whole table
	version  uint64              // of the first interest that has it
	watchers map[*Watcher]bool
	end      error // why no more entries will come

	// Entries are numbered from the start of the topic. The log has those from first on.
	log   []entry
	first int
	bytes int // of all entries so far
}

// An entry has some changes of a commit.
type entry struct {
	changes *Changes
	commit  uint64
	isLast  bool  // of its commit
	offset  int   // bytes of all entries before it
	added   int64 // monotonic
}

// entryBytes is the memory of an entry and its [Changes], without their contents.
const entryBytes = 128

// next returns the number of the next entry to be added.
func (t *topic) next() int { return t.first + len(t.log) }

// entry returns an entry of the log by its number.
func (t *topic) entry(number int) *entry { return &t.log[number-t.first] }

// bytesFrom returns the size of the entries from a number on.
func (t *topic) bytesFrom(number int) int {
	if number == t.next() {
		return 0
	}
	return t.bytes - t.entry(number).offset
}

// add adds the changes of a commit, and returns their size.
func (t *topic) add(commit uint64, chunks []*Changes, now int64) (added int) {
	for i, c := range chunks {
		t.log = append(t.log, entry{c, commit, i == len(chunks)-1, t.bytes + added, now})
		added += entryBytes + c.size
	}
	t.bytes += added
	return added
}

// trim drops the entries that all watchers have read, and returns their size.
func (t *topic) trim() (freed int) {
	first := t.next()
	for w := range t.watchers {
		first = min(first, w.cursor)
	}
	freed = t.bytesFrom(t.first) - t.bytesFrom(first)
	clear(t.log[:first-t.first])
	if t.log, t.first = t.log[first-t.first:], first; len(t.log) == 0 {
		t.log = nil
	}
	return freed
}
