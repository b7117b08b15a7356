package replica

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// maxUnsynced is how many bytes may wait to be durable.
var maxUnsynced = failpoint.NewThreshold[int64]("replica.unsynced-bytes", 32<<20)

// buffers are used to copy bytes from connections to files. They are pooled because most sessions belong to idle
// jobs.
var buffers = sync.Pool{New: func() any { return new([bufferBytes]byte) }}

const bufferBytes = 256 << 10

// A session applies the frames of one sender to a replica.
type session struct {
	dir   string   // has the certificates and the state directory
	state *os.Root // the state directory
	in    net.Conn
	epoch uint64
	chain uint32 // of the last header

	certificates     *os.File
	certificateBytes int64 // written to the file since it was replaced
	mustSync         bool  // certificates must be synced before the next answer or removal

	files    map[string]*file // open files, by name
	dirs     map[string]bool  // directories whose names have changed since the last sync
	unsynced int64            // bytes written since the last sync
}

// A file is open for appending.
type file struct {
	*os.File
	length int64 // its length
	dirty  bool  // written since the last sync
}

// newSession repairs a replica and prepares it for the sender of a hello.
func newSession(dir string, in net.Conn, hello header) (s *session, err error) {
	if err := os.MkdirAll(filepath.Join(dir, stateName), 0o700); err != nil {
		return nil, err
	}
	if err := repair(dir); err != nil {
		return nil, err
	}
	s = &session{
		dir: dir, in: in, epoch: hello.epoch, chain: hello.chain, files: map[string]*file{}, dirs: map[string]bool{},
	}
	if s.state, err = os.OpenRoot(filepath.Join(dir, stateName)); err != nil {
		return nil, err
	}
	if err = s.replaceCertificates(nil); err != nil {
		return nil, errors.Join(err, s.state.Close())
	}
	return s, nil
}

func (s *session) close() {
	for _, f := range s.files {
		_ = f.Close()
	}
	_ = s.certificates.Close()
	_ = s.state.Close()
}

// serve applies frames until the connection ends.
func (s *session) serve() error {
	var f [headerBytes]byte
	for {
		_, err := io.ReadFull(s.in, f[:])
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		h, err := parseHeader(f[:])
		if err != nil {
			return err
		}
		if h.op == opHello || h.op >= opExtent || h.epoch != s.epoch || h.chain != nextChain(s.chain, f[:]) {
			return fmt.Errorf("%w: it does not continue the chain of the previous frame", errFrame)
		}
		// A crash can tear only files that grow, so only their headers must be durable before the next answer.
		if err := s.certify(f[:], grows(h.path)); err != nil {
			return err
		}
		s.chain = h.chain
		if err := s.apply(h); err != nil {
			return err
		}
	}
}

// certify appends an encoded header to the certificates. If mustSync is set, the header must be durable before the
// next answer or removal.
func (s *session) certify(f []byte, mustSync bool) error {
	n, err := s.certificates.Write(f)
	s.certificateBytes += int64(n)
	s.mustSync = s.mustSync || mustSync
	return err
}

// apply carries out the operation of a frame and answers it if necessary.
func (s *session) apply(h header) error {
	switch h.op {
	case opWrite:
		return s.write(h)
	case opRename:
		return s.rename(h)
	case opRemove:
		return s.remove(h.path)
	case opRetain:
		return s.retain(h)
	case opMatch:
		return s.match(h)
	}

	// The operation is opSync.
	if err := s.sync(); err != nil {
		return err
	}
	if s.certificateBytes > maxCertificates.Get() {
		if err := s.replaceCertificates(readCertificates(s.dir)); err != nil {
			return err
		}
	}
	return answer{Yes: true}.write(s.in)
}

// match answers whether a file has the given length and checksum.
func (s *session) match(h header) error {
	sum, err := checksum(s.state, h.path, 0, h.offset)
	fi, statErr := s.state.Stat(h.path)
	same := err == nil && statErr == nil && fi.Size() == h.offset && sum == h.sum
	if same {
		// The checksum is known now, so scrubs can verify the file.
		e := extent{length: h.offset, sum: sum}
		if err := s.certify(e.appendCertificate(nil, h.path, s.epoch, s.chain), false); err != nil {
			return err
		}
	}
	return answer{Yes: same}.write(s.in)
}

// open returns a file that is open for appending. It creates the file if it does not exist.
func (s *session) open(name string) (*file, error) {
	if f := s.files[name]; f != nil {
		return f, nil
	}
	if err := s.state.MkdirAll(path.Dir(name), 0o700); err != nil {
		return nil, err
	}
	raw, err := s.state.OpenFile(name, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	f := &file{File: raw}
	if f.length, err = raw.Seek(0, io.SeekEnd); err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	s.files[name] = f
	s.markDirs(name)
	return f, nil
}

// markDirs notes that the directories above a file must be synced.
func (s *session) markDirs(name string) {
	for name != "." {
		name = path.Dir(name)
		s.dirs[name] = true
	}
}

// write appends the bytes of a frame to a file.
func (s *session) write(h header) error {
	f, err := s.open(h.path)
	if err != nil {
		return err
	}
	if h.offset != f.length {
		return fmt.Errorf("write %s: bytes at %d of a file that ends at %d", h.path, h.offset, f.length)
	}

	f.dirty = true
	n, err := s.copyTo(f.File, h.length)
	f.length += n
	s.unsynced += n
	if err != nil {
		return fmt.Errorf("write %s: %w", h.path, err)
	}
	if s.unsynced >= maxUnsynced.Get() { // keeps the next sync that the sender asks for short
		return s.sync()
	}
	return nil
}

// copyTo copies bytes from the connection to a file. It hides the methods of *os.File by which io.Copy would use
// splice(2): that is no faster.
func (s *session) copyTo(to *os.File, length int64) (n int64, err error) {
	b := buffers.Get().(*[bufferBytes]byte)
	defer buffers.Put(b)
	n, err = io.CopyBuffer(struct{ io.Writer }{to}, io.LimitReader(s.in, length), b[:])
	if err == nil && n < length {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// rename replaces a file by its part file.
func (s *session) rename(h header) error {
	part := h.path + volume.PartSuffix
	if f := s.files[part]; f == nil || f.length != h.offset {
		return fmt.Errorf("replace %s: its part does not have %d bytes", h.path, h.offset)
	}
	makeDurable := s.sync
	if grows(h.path) { // then the old file has certificates that repair would compare
		makeDurable = s.syncWithRecord
	}
	if err := makeDurable(); err != nil {
		return err
	}
	s.closeFiles(part)
	s.closeFiles(h.path)
	s.markDirs(h.path)
	return s.state.Rename(part, h.path)
}

// closeFiles closes the file at a path and all files below it, before they are replaced or removed.
func (s *session) closeFiles(path string) {
	maps.DeleteFunc(s.dirs, func(name string, _ bool) bool { return isWithin(name, path) })
	for name, f := range s.files {
		if isWithin(name, path) {
			_ = f.Close()
			delete(s.files, name)
		}
	}
}

// remove removes a file or directory. A crash leaves it either complete or under a name with [volume.GoneSuffix].
func (s *session) remove(name string) error {
	if _, err := s.state.Lstat(name); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := s.syncWithRecord(); err != nil {
		return err
	}
	s.closeFiles(name)
	s.markDirs(name)
	gone := name + volume.GoneSuffix
	if err := s.state.Rename(name, gone); err != nil {
		return err
	}
	return s.state.RemoveAll(gone)
}

// retain removes everything from the state directory but the names in the frame.
func (s *session) retain(h header) error {
	text := make([]byte, h.length)
	if _, err := io.ReadFull(s.in, text); err != nil {
		return err
	}
	names := strings.Split(string(text), "\n")
	entries, err := fs.ReadDir(s.state.FS(), ".")
	if err != nil {
		return err
	}
	for _, e := range entries {
		if slices.Contains(names, e.Name()) {
			continue
		}
		if err := s.remove(e.Name()); err != nil {
			return err
		}
	}

	if err := s.sync(); err != nil {
		return err
	}
	// The header does not name the removed files, so the certificates must be made again.
	return s.replaceCertificates(readCertificates(s.dir))
}

// sync makes everything durable and then certifies that. It syncs all files at the same time, which takes a disk
// hardly longer than one file.
func (s *session) sync() error {
	s.unsynced = 0
	var syncs []func() error
	for name, f := range s.files {
		if f.dirty {
			syncs = append(syncs, syncOf(f.File))
			f.dirty = false
		} else { // not written since the last sync
			_ = f.Close()
			delete(s.files, name)
		}
	}
	for name := range s.dirs {
		syncs = append(syncs, func() error { return volume.Disk{}.SyncDir(filepath.Join(s.dir, stateName, name)) })
	}
	clear(s.dirs)
	if s.mustSync {
		syncs = append(syncs, syncOf(s.certificates))
	}

	// checkFence comes last: if another node has taken over the replica meanwhile, this one must not answer.
	if err := errors.Join(runAll(syncs), s.checkFence()); err != nil || !s.mustSync {
		return err
	}
	s.mustSync = false
	h := header{op: opDurable, epoch: s.epoch, sum: s.chain}
	return s.certify(h.appendTo(nil, s.chain), false)
}

// syncOf returns a function that makes a file durable.
func syncOf(f *os.File) func() error { return func() error { return volume.Disk{}.SyncFile(f) } }

// checkFence returns an error if another node that uses the same directory has admitted a newer sender or has opened
// the replica.
func (s *session) checkFence() error {
	f, err := readFence(s.dir)
	if err == nil && (f.epoch != s.epoch || f.least > s.epoch) {
		err = fmt.Errorf("%w: the sender is of epoch %d, and %d is the least", ErrEpoch, s.epoch, max(f.epoch, f.least))
	}
	return err
}

// runAll runs functions at the same time and returns their errors.
func runAll(calls []func() error) error {
	var running sync.WaitGroup
	errs := make([]error, len(calls))
	for i, f := range calls {
		running.Go(func() { errs[i] = f() })
	}
	running.Wait()
	return errors.Join(errs...)
}

// syncWithRecord makes everything durable, including the record opDurable. It must come before a file is replaced or
// removed. Without that record, a repair after a crash would compare the certificates of the old file with the bytes
// of the new one, or with a missing file, and would cut off everything after them.
func (s *session) syncWithRecord() error {
	if err := s.sync(); err != nil {
		return err
	}
	return volume.Disk{}.SyncFile(s.certificates)
}

// replaceCertificates replaces the file of certificates by one that certifies the current files. All files must be
// durable. The checksums come from the headers in known; a file without any is certified by its length only.
func (s *session) replaceCertificates(known []header) error {
	var b []byte
	extents := extentsOf(known)
	err := eachFile(s.state, func(name string, size int64) error {
		if len(name) > maxPath {
			return nil
		}
		for _, e := range append(extents[name], extent{offset: size}) { // the last one certifies the length
			b = e.appendCertificate(b, name, s.epoch, 0)
		}
		return nil
	})
	if err != nil {
		return err
	}

	last := header{op: opDurable, epoch: s.epoch, sum: s.chain}
	name := filepath.Join(s.dir, certificatesName)
	_ = s.certificates.Close() // Windows replaces no open file; nil in a new session, which Close allows
	err = errors.Join(volume.Disk{}.WriteFile(name, last.appendTo(b, 0)), volume.Disk{}.SyncDir(s.dir))
	if err != nil {
		return err
	}
	s.certificates, err = os.OpenFile(name, os.O_WRONLY|os.O_APPEND, 0)
	s.certificateBytes = 0
	return err
}

// certifyAll writes certificates for all files of a replica that has none.
func certifyAll(dir string) error {
	f, err := readFence(dir)
	if err != nil {
		return err
	}
	s := &session{dir: dir, epoch: f.epoch}
	if s.state, err = os.OpenRoot(filepath.Join(dir, stateName)); err != nil {
		return err
	}
	err = s.replaceCertificates(nil)
	return errors.Join(err, s.certificates.Close(), s.state.Close())
}
