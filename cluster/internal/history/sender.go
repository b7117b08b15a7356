package history

import (
	"context"
	"crypto/rand"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	historyv1alpha "github.com/flyball-stream/flyball/proto/history/v1alpha"
)

const (
	// copyInterval is the time between two updates of a copy.
	copyInterval = 5 * time.Second
	// copyPause is how long a node that has failed, or runs an earlier release, gets no update.
	copyPause = 30 * time.Second
	// updateBytes limits the data of one request.
	updateBytes = 512 << 10
	// tailBytes is how much of the end of a file shows whether its copy has the same content.
	tailBytes = 4 << 10
	// originFile has the identity of a directory.
	originFile = "origin"
)

// A Keeper is another node, which keeps copies.
type Keeper interface {
	UpdateCopy(context.Context, *historyv1alpha.UpdateCopyRequest) (*historyv1alpha.UpdateCopyResponse, error)
}

// A Sender keeps copies of a store's files on other nodes. It sends the new bytes of the files, and nothing if they
// have not changed. One goroutine uses it.
type Sender struct {
	Store *Store
	Job   string // identity of the job
	// Keepers returns the nodes that should have a copy now, by their names.
	Keepers func() map[string]Keeper

	copies map[string]*sentCopy
}

// A sentCopy is a sender's view of a copy.
type sentCopy struct {
	origin  string
	sizes   map[string]int64 // of the parts of its files that are right; nil if unknown
	retryAt time.Time
}

// Run updates the copies from time to time, until ctx ends.
func (s *Sender) Run(ctx context.Context) {
	for pause := time.Second; ; pause = copyInterval {
		env.Wait(ctx, pause)
		if ctx.Err() != nil {
			return
		}
		s.Update(ctx)
	}
}

// Update sends all that the store has recorded so far.
func (s *Sender) Update(ctx context.Context) {
	s.Store.awaitWriter(ctx)
	keepers, known := s.Keepers(), s.copies
	s.copies = map[string]*sentCopy{}
	for name, k := range keepers {
		c := known[name]
		if c == nil {
			c = &sentCopy{}
		}
		s.copies[name] = c
		if s.Store.clock.Wall().Before(c.retryAt) {
			continue
		}
		if err := s.update(ctx, k, c); ctx.Err() != nil {
			c.sizes = nil
		} else if err != nil {
			s.Store.Log.Debug("the job's history is not copied for now", "to", name, "err", err)
			*c = sentCopy{retryAt: s.Store.clock.Wall().Add(copyPause)}
		}
	}
}

// update brings one copy up to date.
func (s *Sender) update(ctx context.Context, k Keeper, c *sentCopy) error {
	dir := s.Store.Dir
	files, err := listFiles(dir)
	if err != nil || len(files) == 0 {
		return err
	}
	origin, err := s.Store.makeOrigin()
	if err != nil {
		return err
	}
	send := func(q *historyv1alpha.UpdateCopyRequest) (*historyv1alpha.UpdateCopyResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, peerTime)
		defer cancel()
		q.Job, q.Node, q.Origin = s.Job, s.Store.Node, origin
		return k.UpdateCopy(ctx, q)
	}
	if c.sizes == nil || c.origin != origin {
		a, err := send(&historyv1alpha.UpdateCopyRequest{List: true})
		if err != nil {
			return err
		}
		c.origin, c.sizes = origin, map[string]int64{}
		for _, f := range a.Files {
			// After a power cut, this node may have lost the end of a file that the copy has, and written another one.
			c.sizes[f.Name] = 0
			if isSegment(f.Name) && tailOf(filepath.Join(dir, f.Name), f.Size) == f.Tail {
				c.sizes[f.Name] = f.Size
			}
		}
	}
	for {
		q, err := c.next(dir, files)
		if err != nil || len(q.Pieces)+len(q.Removed) == 0 {
			return err
		}
		if _, err := send(q); err != nil {
			return err
		}
	}
}

// next returns the next request, and notes its effect.
func (c *sentCopy) next(dir string, files []*historyv1alpha.File) (*historyv1alpha.UpdateCopyRequest, error) {
	q, room, gone := &historyv1alpha.UpdateCopyRequest{}, int64(updateBytes), maps.Clone(c.sizes)
	for _, f := range files {
		delete(gone, f.Name)
		from := min(c.sizes[f.Name], f.Size)
		if room == 0 || c.sizes[f.Name] == f.Size {
			continue
		}
		data, err := readAt(filepath.Join(dir, f.Name), from, min(room, f.Size-from))
		if errors.Is(err, fs.ErrNotExist) { // the store has just deleted it
			continue
		} else if err != nil {
			return nil, err
		}
		q.Pieces = append(q.Pieces, &historyv1alpha.Piece{File: f.Name, Offset: from, Data: data})
		c.sizes[f.Name], room = from+int64(len(data)), room-int64(len(data))
	}
	q.Removed = slices.Sorted(maps.Keys(gone))
	for _, name := range q.Removed {
		delete(c.sizes, name)
	}
	return q, nil
}

// listFiles returns the names and sizes of the segments in a directory: programs and events first, and those of a
// stream in the order in which they were written.
func listFiles(dir string) (files []*historyv1alpha.File, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for of := streams - 1; of >= 0; of-- {
		for _, s := range segmentsOf(entries, of) {
			if info, err := os.Stat(s.path(dir)); err == nil {
				files = append(files, &historyv1alpha.File{Name: s.path(""), Size: info.Size()})
			} else if !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
		}
	}
	return files, nil
}

func readAt(path string, offset, n int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, n)
	_, err = io.ReadFull(io.NewSectionReader(f, offset, n), b)
	return b, err
}

// tailOf returns the checksum of the bytes of a file before an offset, or 0 if it does not have them.
func tailOf(path string, end int64) uint32 {
	n := min(max(0, end), tailBytes)
	b, err := readAt(path, end-n, n)
	if err != nil {
		return 0
	}
	return crc32.Checksum(b, castagnoli)
}

// Origin returns the identity of the store's directory, or "" if it has none. A node that has lost its disk gets
// another one, so that its new files do not replace the copy of the lost ones.
func (s *Store) Origin() string {
	b, _ := os.ReadFile(filepath.Join(s.Dir, originFile)) // without the file, copies are not known to be redundant
	return string(b)
}

func (s *Store) makeOrigin() (string, error) {
	if origin := s.Origin(); isOrigin.MatchString(origin) {
		return origin, nil
	}
	origin := rand.Text()
	return origin, os.WriteFile(filepath.Join(s.Dir, originFile), []byte(origin), 0o666)
}
