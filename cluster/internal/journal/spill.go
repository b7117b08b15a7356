package journal

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	nodev1 "github.com/flyball-stream/flyball/proto/node/v1"
)

// A spill is a file with entries of a journal. Only the process that has written it reads it, so it is not synced.
type spill struct {
	path string // "" for none
	last uint64 // number of its last entry
}

// Spill moves the entries from memory to a file, from which [Journal.Since] reads them. After an error they stay in
// memory. Calls of Spill must not overlap.
func (l *Journal) Spill(path string) error {
	entries, last := l.Since(0)
	if len(entries) == 0 {
		return nil
	}
	b, err := proto.Marshal(&nodev1.ReadLogsResponse{Entries: entries})
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o777)
	}
	if err == nil {
		err = os.WriteFile(path+".new", b, 0o600) // entries may quote records
	}
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	later := min(int(l.written-last), len(l.entries))
	l.entries, l.spilled = append([]*nodev1.LogEntry(nil), l.entries[len(l.entries)-later:]...), spill{path, last}
	return nil
}

// read returns the entries of the file, or one that says why it cannot be read.
func (s spill) read(node string) []*nodev1.LogEntry {
	var stored nodev1.ReadLogsResponse
	b, err := os.ReadFile(s.path)
	if err == nil {
		err = proto.Unmarshal(b, &stored)
	}
	if err != nil {
		text := strings.ToValidUTF8(fmt.Sprint("earlier entries are lost: ", err), "\ufffd")
		return []*nodev1.LogEntry{{Node: node, Time: timestamppb.Now(), Level: slog.LevelWarn.String(), Text: text}}
	}
	return stored.Entries
}
