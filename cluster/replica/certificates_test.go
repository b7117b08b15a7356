package replica

import (
	"bytes"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot/volume"
)

const (
	tornFile  = "volume-00000001/000001.vlog"
	tornBlock = 1000
)

// A tornReplica has one file and certificates for its blocks. No certificate says that they are durable.
type tornReplica struct {
	data, certificates []byte
	chain              uint32
	epoch              uint64
}

// block writes block i of the file and appends its certificate.
func (c *tornReplica) block(i int, b []byte) {
	h := header{
		op: opWrite, epoch: c.epoch, path: tornFile, offset: int64(i * tornBlock), length: int64(len(b)),
		sum: crc32.Checksum(b, castagnoli),
	}
	c.certificates = h.appendTo(c.certificates, c.chain)
	c.chain = h.chain
	c.data = append(c.data[:i*tornBlock], b...)
}

// block returns the bytes of block i of the file.
func block(of byte, i int) []byte { return bytes.Repeat([]byte{of + byte(i)}, tornBlock) }

// TestTorn repairs replicas whose file or certificates a crash has torn. The file must end with the last certified
// block.
func TestTorn(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name string
		tear func(*tornReplica)
		want int // blocks
	}{
		{"nothing is torn", func(*tornReplica) {}, 4},
		{"cut in the bytes", func(c *tornReplica) { c.data = c.data[:3*tornBlock+10] }, 3},
		{"cut in a certificate", func(c *tornReplica) { c.certificates = c.certificates[:len(c.certificates)-50] }, 3},
		{"bytes without a certificate", func(c *tornReplica) { c.data = append(c.data, 1, 2, 3) }, 4},
		{"a later range came first", func(c *tornReplica) { clear(c.data[tornBlock : 2*tornBlock]) }, 1},
		{"a range is missing", func(c *tornReplica) {
			c.data = append(c.data, make([]byte, tornBlock)...)
			c.block(5, block('a', 5))
		}, 4},
		{"stale bytes with their certificate", func(c *tornReplica) {
			old := &tornReplica{epoch: c.epoch, chain: 99, data: bytes.Clone(c.data)}
			old.block(4, block('A', 4))
			c.data, c.certificates = old.data, append(c.certificates, old.certificates...)
		}, 4},
		{"a commit log that has been removed", func(c *tornReplica) {
			h := header{op: opWrite, epoch: c.epoch, path: "log-00000001", offset: 40, length: 100}
			c.certificates = h.appendTo(c.certificates, c.chain)
			c.chain = h.chain
			c.block(4, block('a', 4))
		}, 5},
		{"a lower epoch", func(c *tornReplica) {
			c.epoch--
			c.block(4, block('A', 4))
		}, 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			x := &tornReplica{epoch: 7, chain: 1234}
			first := header{op: opDurable, epoch: x.epoch, sum: x.chain}
			x.certificates = first.appendTo(nil, 0)
			for i := range 4 {
				x.block(i, block('a', i))
			}
			c.tear(x)

			dir := t.TempDir()
			file := filepath.Join(dir, stateName, tornFile)
			if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
				t.Fatal(err)
			}
			for name, b := range map[string][]byte{
				file: x.data, filepath.Join(dir, certificatesName): x.certificates,
			} {
				if err := os.WriteFile(name, b, 0o600); err != nil {
					t.Fatal(err)
				}
			}

			if err := repair(dir); err != nil {
				t.Fatal(err)
			}

			var want []byte
			for i := range c.want {
				want = append(want, block('a', i)...)
			}
			if got, err := os.ReadFile(file); err != nil || !bytes.Equal(got, want) {
				t.Errorf("the file has %d bytes, error %v; want the first %d blocks", len(got), err, c.want)
			}
		})
	}
}

// TestAcknowledged reads the certificates after each Sync. They must end with a record that everything is durable.
// Without it, repair could cut off acknowledged bytes after a power cut.
func TestAcknowledged(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := NewSender(Config{Job: testJob, Store: "store", Epoch: 1, Open: receive(t, dir).dial})
	defer s.Close()
	for i := range int64(3) {
		one := body{bytes.NewReader([]byte{1})}
		s.Apply(volume.Change{Op: volume.Append, Path: tornFile, Offset: i, Length: 1, Body: one})
		if err := s.Sync(); err != nil {
			t.Fatal(err)
		}
		paths, err := filepath.Glob(filepath.Join(dir, "*", "store", certificatesName))
		if err != nil || len(paths) != 1 {
			t.Fatal(paths, err)
		}
		b, err := os.ReadFile(paths[0])
		if err != nil {
			t.Fatal(err)
		}
		if all := parseCertificates(b); all[len(all)-1].op != opDurable {
			t.Errorf("write %d is acknowledged before it is durable", i)
		}
	}
}

type body struct{ *bytes.Reader }

func (body) Close() error { return nil }

// FuzzHeader parses random headers. An accepted header must name a path inside the replica, and must be encoded to
// the same bytes.
func FuzzHeader(f *testing.F) {
	for _, h := range []header{
		{op: opWrite, epoch: 1, path: tornFile, offset: 5, length: 7, sum: 9},
		{op: opRemove, path: "../volume"}, {op: opRename, path: "a/../b"}, {op: opSync},
		{op: opWrite, length: -1, path: "a"},
	} {
		f.Add(h.appendTo(nil, 3))
	}

	f.Fuzz(func(t *testing.T, b []byte) {
		for _, h := range parseCertificates(b) {
			if h.needsPath() && !filepath.IsLocal(h.path) {
				t.Errorf("the file %q is accepted", h.path)
			}
		}

		if len(b) < headerBytes {
			return
		}
		b = b[:headerBytes]
		h, err := parseHeader(b)
		if err != nil {
			return
		}
		if again := h.appendTo(nil, 0); !bytes.Equal(again[:chainAt], b[:chainAt]) {
			t.Errorf("%x is written as %x", b, again)
		}
	})
}
