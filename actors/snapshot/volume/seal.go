package volume

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
	"google.golang.org/protobuf/proto"
)

// To seal a volume, this package makes a Badger table from the log of keys and writes it next to the value log. It also
// writes a Badger manifest that names the table, because earlier releases open sealed volumes with Badger.
//
// Sealing only adds files. If it fails or a crash interrupts it, the two logs are unchanged: a process that has the
// volume open continues to read it, and the next process seals it from the logs.
//
// The file SEAL is written last. It contains the lengths and checksums of the table and of the manifest. A reader
// parses the table only if they match, because Badger trusts the lengths inside a table and a changed one can make it
// allocate gigabytes or panic. In the value log, each value has its own checksum. None of these files contains a
// format version, so a later format needs a seal with another name.
const (
	sealName  = "SEAL"
	tableName = "000001.sst"
)

// ErrChecksum reports that bytes have changed since they were written.
var ErrChecksum = errors.New("checksum does not match: the bytes are not those written")

// Open opens a volume of an earlier process for reading. It first seals the volume if a crash has left it unsealed.
// Open may be interrupted at any point and called again.
func Open(d Disk, dir string, log *slog.Logger) (*Volume, error) {
	_, err := d.ReadFile(filepath.Join(dir, sealName))
	if errors.Is(err, fs.ErrNotExist) {
		sealAfterCrashPoint.Hit()
		err = d.sealAfterCrash(dir)
	}
	if err != nil {
		return nil, err
	}
	if err := d.removeWorkFiles(dir); err != nil {
		return nil, err
	}
	values, err := os.Stat(filepath.Join(dir, valueLog))
	if err != nil {
		return nil, err
	}
	return &Volume{disk: d, dir: dir, log: log, sealed: true, valueBytes: values.Size()}, nil
}

// sealAfterCrash seals a volume from its logs and frees the unused space of the value log.
func (d Disk) sealAfterCrash(dir string) error {
	entries, valuesEnd, err := d.readKeyLog(dir, math.MaxInt64)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("it has neither a file %s nor a log of keys: %w", sealName, fs.ErrNotExist)
	}
	if err != nil {
		return err
	}
	if d.IsView() {
		return d.writeSeal(dir, entries)
	}
	values := filepath.Join(dir, valueLog)
	if err := d.trim(values, valuesEnd); err != nil {
		return err
	}
	if err := d.writeSeal(dir, entries); err != nil || !Release(dir) {
		return err
	}
	return d.trim(values, valuesEnd) // Badger has set the length that it knew
}

// removeWorkFiles removes the files that only Badger needed while it wrote the volume.
func (d Disk) removeWorkFiles(dir string) error {
	return errors.Join(d.RemoveAll(filepath.Join(dir, workDir)), d.RemoveAll(filepath.Join(dir, discardName)))
}

// writeSeal seals the volume in dir, which holds the given records.
func (d Disk) writeSeal(dir string, entries []logEntry) error {
	table, manifest := buildTable(entries), badgerManifest()
	err := errors.Join(
		d.WriteFile(filepath.Join(dir, tableName), table),
		d.WriteFile(filepath.Join(dir, badger.ManifestFilename), manifest),
		d.SyncDir(dir))
	if err != nil {
		return err
	}
	return errors.Join(d.WriteFile(filepath.Join(dir, sealName), sealText(table, manifest)), d.SyncDir(dir))
}

// sealText returns the contents of the seal: length and checksum of the table and of the manifest.
func sealText(table, manifest []byte) []byte {
	return fmt.Appendf(nil, "%d %08x\n%d %08x\n", len(table), crc32.Checksum(table, castagnoli),
		len(manifest), crc32.Checksum(manifest, castagnoli))
}

// readSealed returns the contents of the sealedFiles of a volume, after comparing them with its seal.
func (d Disk) readSealed(dir string) (files [][]byte, err error) {
	for _, name := range sealedFiles {
		b, err := d.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		files = append(files, b)
	}
	if !bytes.Equal(sealText(files[0], files[1]), files[2]) {
		return nil, fmt.Errorf("a file has changed since the volume was sealed: %w", ErrChecksum)
	}
	return files, nil
}

// buildTable returns a Badger table with the given records.
func buildTable(entries []logEntry) []byte {
	slices.SortFunc(entries, func(a, b logEntry) int { return y.CompareKeys(a.key, b.key) })
	b := table.NewTableBuilder(table.Options{
		TableSize: tableBytes, BlockSize: 4 << 10, BloomFalsePositive: 0.01,
		ChkMode: options.OnTableAndBlockRead, Compression: options.None,
	})
	defer b.Close()
	for _, e := range entries {
		_, size := e.pointer()
		b.Add(e.key, y.ValueStruct{Meta: e.flags, Value: e.value}, uint32(size))
	}
	return b.Finish()
}

// badgerManifest returns a Badger manifest that names the table of the volume: a magic number with the version, then
// the length, the checksum and the bytes of a protobuf message.
func badgerManifest() []byte {
	set, _ := proto.Marshal(&pb.ManifestChangeSet{Changes: []*pb.ManifestChange{{ // only numbers, which cannot fail
		Id: 1, Op: pb.ManifestChange_CREATE, Compression: uint32(options.None),
	}}})
	b := append([]byte("Bdgr"), 0, 0, 0, 8)
	b = binary.BigEndian.AppendUint32(b, uint32(len(set)))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(set, castagnoli))
	return append(b, set...)
}

// AppendChecksum appends a line with the checksum of text.
func AppendChecksum(text []byte) []byte {
	return fmt.Appendf(text, "crc32c %08x\n", crc32.Checksum(text, castagnoli))
}

// CutChecksum returns b without its last line, which must be as [AppendChecksum] has written it.
func CutChecksum(b []byte) ([]byte, error) {
	text := b[:max(0, len(b)-len("crc32c 00000000\n"))]
	if !bytes.Equal(AppendChecksum(bytes.Clone(text)), b) {
		return nil, ErrChecksum
	}
	return text, nil
}

// VerifyRecord returns an error unless a file ends with its checksum; see [AppendChecksum].
func (d Disk) VerifyRecord(path string) error {
	_, err := d.readRecord(path)
	return err
}

func (d Disk) readRecord(path string) ([]byte, error) {
	b, err := d.ReadFile(path)
	if err == nil {
		_, err = CutChecksum(b)
	}
	return b, err
}
