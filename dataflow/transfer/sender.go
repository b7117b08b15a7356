package transfer

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/journal"
	"github.com/flyball-stream/flyball/dataflow/transfer/internal/scan"
)

// A position says which versions and chunks of a lane were sent. Checkpoints have it as JSON.
type position struct {
	// Done is the latest version whose chunks were all sent, or that was given up.
	Done uint64 `json:"done"`
	// Version is the version after Done that has been sent in part, or 0.
	Version uint64 `json:"version,omitempty"`
	Chunks  int    `json:"chunks,omitempty"` // number of chunks that were sent
	Parts   int    `json:"parts,omitempty"`  // number of parts of the manifest that were sent, before the chunks
	// Identity identifies the file as it was when its first chunk was read; see [scan.File].
	Identity uint64 `json:"identity,omitempty"`
	// Hash is the state of the SHA-256 hash after the chunks or, with [HashFirst], the hash of the
	// file.
	Hash []byte `json:"hash,omitempty"`
	// SHA256 is the SHA-256 hash of the file, with HashFirst.
	SHA256 []byte `json:"sha256,omitempty"`
}

func parsePosition(offset []byte) (p position, err error) {
	if offset == nil {
		return p, nil
	}
	if err = json.Unmarshal(offset, &p); err != nil {
		return p, fmt.Errorf("offset %q: %w", offset, err)
	}
	return p, nil
}

// A sender reads the chunks of one lane.
type sender struct {
	lane    int
	idle    *idleLanes
	source  *directory // for its options
	site    operator.Site
	scanner *scan.Scanner
	journal *journal.Journal
	cursor  *journal.Cursor

	at      position      // at.Hash is out of date while hash is in use; see Offset
	entry   journal.Entry // the version that is being sent, or will be opened next
	hasNext bool          // entry will be opened next
	file    *scan.File    // nil if no version is being sent
	hash    hash.Hash     // hash of the chunks that were sent; not used with hashFirst
	gaveUp  bool          // a version was given up since the journal was committed

	manifest openManifest
}

// Read appends chunks until the batch is full or no more versions are known.
func (s *sender) Read(ctx context.Context, in *operator.Intake[Chunk]) error {
	err := s.read(ctx, in)
	if s.gaveUp { // a later attempt may resume after the version, so the journal must have this
		s.gaveUp = false
		if commitErr := s.journal.Commit(); commitErr != nil {
			err = commitErr
		}
	}
	if err != nil && ctx.Err() != nil {
		return ctx.Err() // the journal is closed then
	}
	return err
}

func (s *sender) read(ctx context.Context, in *operator.Intake[Chunk]) error {
	for size := 0; !in.Full() && size < operator.BatchBytes; {
		if err := ctx.Err(); err != nil {
			return err
		}
		if s.file == nil {
			changed, err := s.openNext(ctx, in)
			if changed != nil {
				if in.Len() > 0 || s.gaveUp {
					return nil
				}
				err = in.Wait(func() error { return waitFor(ctx, changed) })
			}
			if err != nil {
				return err
			}
			if s.file == nil {
				continue
			}
		}

		c, err := s.readChunk()
		if err != nil {
			s.giveUp(in, err)
			continue
		}
		in.Append(c, operator.MinTimestamp)
		size += len(c.Data)
	}
	return nil
}

func waitFor(ctx context.Context, changed <-chan struct{}) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-changed:
		return nil
	}
}

// openNext opens the next version, or gives it up. If there is none, it returns a channel that is
// closed when there may be one, or io.EOF at the end of the lane.
func (s *sender) openNext(ctx context.Context, in *operator.Intake[Chunk]) (changed <-chan struct{}, err error) {
	if !s.hasNext {
		e, ok, now, err := s.cursor.Next()
		switch {
		case err != nil:
			return nil, err
		case !ok && s.source.untilEnd && now.Complete:
			return nil, s.end()
		case !ok:
			if now.Complete {
				s.idle.add(s.lane, s.at.Done)
			}
			return now.Changed, nil
		}
		s.idle.remove(s.lane)
		if e.Version != s.at.Version { // otherwise continue a version that was sent in part
			s.at = position{Done: s.at.Done, Version: e.Version}
		}
		s.entry, s.hasNext = e, true
	}

	now := s.journal.Snapshot()
	switch err := s.openInDirectory(ctx); {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err == nil:
		s.hasNext = false
	case errors.Is(err, errUnavailable):
		return now.Changed, nil // the scanner reports that it waits for the directory
	default:
		s.giveUp(in, err)
	}
	return nil, nil
}

// end returns io.EOF, or an error if files have become unreadable since the start.
func (s *sender) end() error {
	if problems := s.scanner.LatestProblems(); problems.Count > 0 {
		return operator.Permanent(operator.Unlisted(problems.Errors()))
	}
	return io.EOF
}

// errUnavailable is the reason to open a version later.
var errUnavailable = errors.New("the directory is unavailable")

// openInDirectory is like open, but returns errUnavailable if the whole directory is missing. It
// tries twice, because the directory may return between the first try and the check.
func (s *sender) openInDirectory(ctx context.Context) (err error) {
	for range 2 {
		if err = s.open(ctx); err == nil {
			return nil
		}
		if _, away := os.Stat(s.source.cfg.Dir); away != nil {
			return errUnavailable
		}
	}
	return err
}

// errChanged is the reason to give up a version before its last chunk.
var errChanged = errors.New("the file has changed")

// open opens the file of the entry and continues after the chunks that were sent. The file must be
// the same as when its first chunk was read.
func (s *sender) open(ctx context.Context) error {
	f, err := scan.Open(filepath.Join(s.source.cfg.Dir, filepath.FromSlash(s.entry.Path)))
	if err != nil {
		return err
	}
	// A version never has two contents: receivers may have chunks of it that no checkpoint has.
	isSame := f.Size == s.entry.Size && f.Modified.Equal(s.entry.Modified) &&
		(s.entry.Identity == 0 || s.entry.Identity == f.Listed)
	if s.at.Chunks > 0 {
		isSame = isSame && f.Identity == s.at.Identity
	}
	if isSame {
		f.CleanPages()
		err = s.resumeHash(ctx, f)
	} else {
		err = errChanged
	}
	if err == nil {
		_, err = f.Seek(int64(s.at.Chunks)*s.entry.ChunkSize, io.SeekStart)
	}
	if err == nil {
		s.manifest, err = s.openManifest()
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	s.file, s.at.Identity = f, f.Identity
	return nil
}

// resumeHash restores the hash of the chunks that were sent, or begins a new one.
func (s *sender) resumeHash(ctx context.Context, f *scan.File) error {
	isStarted := s.at.Chunks > 0
	if s.source.hashFirst {
		if isStarted && len(s.at.Hash) != sha512.Size {
			return errChanged // the first chunks were sent without HashFirst
		}
		if !isStarted || s.at.SHA256 == nil {
			return s.hashWhole(ctx, f)
		}
		return nil
	}

	s.hash = sha256.New()
	if isStarted && s.hash.(encoding.BinaryUnmarshaler).UnmarshalBinary(s.at.Hash) != nil {
		return errChanged // the first chunks were sent with HashFirst
	}
	return nil
}

// hashWhole sets both hashes of a file in the position.
func (s *sender) hashWhole(ctx context.Context, f io.Reader) error {
	long, short := sha512.New(), sha256.New()
	if err := scan.Copy(ctx, io.MultiWriter(long, short), f); err != nil {
		return err
	}
	s.at.Hash, s.at.SHA256 = long.Sum(nil), short.Sum(nil)
	return nil
}

// readChunk reads the next chunk of the open version. Before it returns the last chunk, it checks
// that the file has not changed since the first chunk was read, even if that was before a restart.
func (s *sender) readChunk() (c Chunk, err error) {
	if s.at.Parts < s.manifest.parts {
		return s.readPart()
	}
	e := s.entry
	c = emptyChunk(e, s.at.Chunks)
	c.Offset, c.ManifestParts = int64(c.Index)*e.ChunkSize, s.manifest.parts
	c.Data = make([]byte, min(e.ChunkSize, e.Size-c.Offset))
	if _, err := io.ReadFull(s.file, c.Data); err != nil {
		return c, err
	}
	if s.source.hashFirst {
		sum := sha512.Sum512(c.Data)
		c.Hash, c.FileHash = sum[:], bytes.Clone(s.at.Hash)
	} else {
		s.hash.Write(c.Data)
		c.Hash = s.hash.Sum(nil)
	}
	s.at.Chunks++
	if s.at.Chunks < c.Count {
		s.site.Count("bytes", int64(len(c.Data)))
		return c, nil
	}

	if !s.file.IsUnchanged() {
		return c, errChanged
	}
	s.site.Count("bytes", int64(len(c.Data)))
	s.site.Count("files", 1)
	if !c.Modified.Equal(e.Modified) {
		s.site.Count("times limited", 1)
	}
	sum := c.Hash
	if s.source.hashFirst {
		sum, c.SHA256 = s.at.SHA256, s.at.SHA256
	}
	e.Identity, e.Digest = s.file.Listed, scan.DigestOf(sum)
	s.journal.Note(e)
	s.finish()
	return c, nil
}

// emptyChunk returns a chunk of a version without offset, hashes and data.
func emptyChunk(e journal.Entry, index int) Chunk {
	return Chunk{
		Path: e.Path, Version: e.Version, Size: e.Size, Modified: limitTime(e.Modified),
		Index: index, Count: int(max(1, (e.Size+e.ChunkSize-1)/e.ChunkSize)),
	}
}

// finish closes the file and moves the position past the version.
func (s *sender) finish() {
	_ = s.Close() // nothing was written
	s.file, s.hasNext, s.at = nil, false, position{Done: s.entry.Version}
}

// giveUp skips a version that cannot be sent to its end. The scanner will find the file again and
// add a new version.
func (s *sender) giveUp(in *operator.Intake[Chunk], err error) {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		s.site.LeaveOut("vanished", 1, "keep files until they have been sent, or exclude temporary ones")
	case errors.Is(err, errChanged), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		s.site.Count("changed", 1)
	default:
		s.site.LeaveOut("unreadable", 1, "make the files that the log names readable; they are tried again")
		s.site.Log.Warn("a file cannot be read; it is tried again", "err", err)
		s.scanner.Fail(s.entry.Path, err)
	}
	if s.source.withdraws { // also before the first chunk, because an earlier attempt may have sent some
		in.Append(emptyChunk(s.entry, withdrawal), operator.MinTimestamp)
	}
	s.journal.GiveUp(s.entry)
	s.gaveUp = true
	s.finish()
}

// Offset returns the position after the latest chunk.
func (s *sender) Offset() []byte {
	at := s.at
	if at.Chunks == 0 && at.Parts == 0 {
		at = position{Done: at.Done}
	} else if s.file != nil && !s.source.hashFirst {
		at.Hash, _ = s.hash.(encoding.BinaryMarshaler).MarshalBinary() // never fails
	}
	offset, _ := json.Marshal(at) // never fails
	return offset
}

// Close closes the file that is being sent.
func (s *sender) Close() error {
	if s.file == nil {
		return nil
	}
	if s.manifest.file != nil {
		_ = s.manifest.file.Close() // nothing was written
	}
	s.manifest = openManifest{}
	return s.file.Close()
}
