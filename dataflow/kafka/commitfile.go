package kafka

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/flyball-stream/flyball/dataflow/durable"
)

// A commitFile has a ledger's committed transactions between checkpoints. It is a line with a checksum
// and JSON, which each commit overwrites. That survives a kill at once, and a power cut after the sync
// that follows in the background.
//
// A torn line is ignored. The line before it is no loss: the commit that tore it is durable, so a restart
// asks only for the transactions of that commit.
type commitFile struct {
	path string

	mu        sync.Mutex
	exists    bool  // the name is durable
	isDirty   bool  // no sync has begun since the latest write
	isSyncing bool  // sync is scheduled or running
	err       error // of the first sync that failed
}

// syncDelay is how long a sync waits for the other writers of a commit.
const syncDelay = 2 * time.Millisecond

// checkedLine returns a line with the checksum of a text, and the text.
func checkedLine(text []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(text), text)
}

// mergeInto adds the file's entries to a map, unless that has later ones.
func (f *commitFile) mergeInto(committed map[string]commitEntry) error {
	content, err := os.ReadFile(f.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	line, _, _ := bytes.Cut(content, []byte{'\n'}) // the rest is from longer lines
	_, text, _ := bytes.Cut(line, []byte{' '})
	var stored map[string]commitEntry
	if !bytes.HasPrefix(content, checkedLine(text)) || json.Unmarshal(text, &stored) != nil {
		return nil
	}
	for writer, c := range stored {
		if c.Checkpoint > committed[writer].Checkpoint {
			committed[writer] = c
		}
	}
	return nil
}

// write replaces the entries. Only the first call waits for the disk. Later ones return the error of an
// earlier sync.
func (f *commitFile) write(committed map[string]commitEntry) error {
	text, _ := json.Marshal(committed) // strings and numbers can always be encoded
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.exists {
		err := durable.WriteFile(f.path, checkedLine(text), 0o600)
		f.exists = err == nil
		return err
	}

	if !f.isSyncing {
		time.AfterFunc(syncDelay, f.sync)
	}
	f.isDirty, f.isSyncing = true, true
	return cmp.Or(f.err, f.withFile(func(file *os.File) error {
		_, err := file.Write(checkedLine(text))
		return err
	}))
}

// sync syncs the file until it has no new writes.
func (f *commitFile) sync() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for f.isDirty {
		f.isDirty = false
		f.mu.Unlock()
		err := f.withFile(durable.SyncFile)
		f.mu.Lock()
		f.err = cmp.Or(f.err, err)
	}
	f.isSyncing = false
}

// withFile calls use with the file, open for writing at its start.
func (f *commitFile) withFile(use func(*os.File) error) error {
	file, err := os.OpenFile(f.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return cmp.Or(use(file), file.Close())
}
