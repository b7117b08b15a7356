package chunks

import (
	"bytes"
	"crypto/sha512"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/tinylib/msgp/msgp"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/transfer"
)

// ReadOpenMSI reads chunks that the uploading programs of OpenMSIStream have written. These
// programs do not number the versions of a file, so the content that was sent last is the latest,
// by the times of the records. dataflow.OnError handles records of the topic that are not such chunks.
func ReadOpenMSI(
	g *dataflow.Graph, name string, from kafka.Topic, opts ...dataflow.ReadOption[transfer.Chunk],
) dataflow.Stream[transfer.Chunk] {
	return kafka.ReadFunc(g, name, from, decodeOpenMSI, opts...)
}

// WriteOpenMSI writes chunks for the consuming programs of OpenMSIStream. These need the SHA-512
// hash of the whole file in each chunk, so the sender must read each file twice. The chunks of a
// file must come in order, as from transfer.ReadDirectory.
func WriteOpenMSI(s dataflow.Stream[transfer.Chunk], name string, to kafka.Topic, opts ...kafka.WriteOption) {
	byPath := dataflow.KeyBy(s, name+"/path", func(k transfer.Chunk) string { return k.Path })
	adopted := dataflow.Process(byPath, name+"/versions", newAdopter)
	opts = append(withDefaults(opts), kafka.PartitionBy(fileInKey))
	kafka.WriteFunc(adopted, name, to, atCurrentTime(encodeOpenMSI), opts...)
}

// Number of fields of a chunk. Older programs do not write the time of change.
const (
	openMSIFields    = 10
	oldOpenMSIFields = 9
)

// chunkInKey separates the file from the number of the chunk in the key of a record.
const chunkInKey = "_chunk_"

// decodeOpenMSI converts a record of OpenMSIStream to a chunk. They share the data.
func decodeOpenMSI(r kafka.Record, to *transfer.Chunk) error {
	if err := checkDecrypted(&r); err != nil {
		return err
	}
	f, n := readFields(r.Value)
	if f.err != nil || n != openMSIFields && n != oldOpenMSIFields {
		return errors.New("the record is not a chunk of OpenMSIStream: it is no MessagePack array of 9 or 10 fields")
	}

	name := f.text("name")
	// The hashes are copied, because state that has them would keep the whole record in memory.
	to.FileHash, to.Hash = bytes.Clone(f.bytes("hash of the file")), bytes.Clone(f.bytes("hash of the chunk"))
	to.Offset = f.integer("offset")
	to.Index, to.Count = int(f.integer("number"))-1, int(f.integer("number of chunks"))
	dir, suffix := f.text("directory"), f.text("suffix of the name")
	to.Data = f.bytes("data")
	var modified float64
	if n == openMSIFields {
		modified = f.number("time of change")
	}
	if f.err != nil {
		return fmt.Errorf("the record is not a chunk of OpenMSIStream: %w", f.err)
	}
	if strings.Contains(suffix, "/") {
		return fmt.Errorf("the filename_append %q of the file %q has a slash", suffix, name)
	}

	to.Path, to.Size, to.Sent = appendToStem(joinPath(dir, name), suffix), -1, r.Time
	to.Modified, to.Version = timeOf(modified)
	return nil
}

// joinPath joins paths as Python's pathlib does: it drops empty elements and single dots. It keeps ".." and a slash at
// the beginning, because the receiver must refuse a path that leaves its directory.
func joinPath(dir, name string) string {
	if strings.HasPrefix(name, "/") {
		return name
	}
	elements := slices.DeleteFunc(strings.Split(dir+"/"+name, "/"), func(e string) bool { return e == "" || e == "." })
	if strings.HasPrefix(dir, "/") {
		return "/" + strings.Join(elements, "/")
	}
	return strings.Join(elements, "/")
}

// appendToStem inserts a suffix before the last extension of a file's name. A dot at either end of the name begins no
// extension, as in the pathlib of Python 3.13. Later versions take a final dot for one; following them would rename
// files in existing archives.
func appendToStem(file, suffix string) string {
	_, name := path.Split(file)
	ext := path.Ext(name)
	if ext == name || ext == "." {
		ext = ""
	}
	return strings.TrimSuffix(file, ext) + suffix + ext
}

// timeOf converts a time of change, in seconds since 1970, to a time and a version number. Both are
// exact to a microsecond, because the floating-point number is not more exact.
func timeOf(seconds float64) (modified time.Time, version uint64) {
	const latest = 1 << 40 // about 37,000 years
	if !(seconds > 0 && seconds < latest) {
		return time.Time{}, 1 // the sender does not know the time
	}
	micros := int64(math.Round(seconds * 1e6))
	return time.UnixMicro(micros).UTC(), uint64(max(1, micros))
}

// encodeOpenMSI converts a chunk to a record of OpenMSIStream.
func encodeOpenMSI(k transfer.Chunk, to *kafka.Record) error {
	dir, name := path.Split(k.Path)
	dir = strings.TrimSuffix(dir, "/")
	modified := 0.0
	if !k.Modified.IsZero() {
		modified = float64(k.Modified.UnixMicro()) / 1e6
	}

	to.Value = make([]byte, 0, len(k.Data)+len(k.Path)+2*sha512.Size+100)
	to.Value = msgp.AppendArrayHeader(to.Value, openMSIFields)
	to.Value = msgp.AppendString(to.Value, name)
	to.Value = msgp.AppendBytes(to.Value, k.FileHash)
	to.Value = msgp.AppendBytes(to.Value, k.Hash)
	to.Value = msgp.AppendInt64(to.Value, k.Offset)
	to.Value = msgp.AppendInt(to.Value, k.Index+1)
	to.Value = msgp.AppendInt(to.Value, k.Count)
	to.Value = msgp.AppendString(to.Value, dir)
	to.Value = msgp.AppendString(to.Value, "") // suffix of the name
	to.Value = msgp.AppendBytes(to.Value, k.Data)
	to.Value = msgp.AppendFloat64(to.Value, modified)

	to.Key = fmt.Appendf(nil, "%s_%s%s%d_of_%d",
		strings.ReplaceAll(dir, "/", "_"), name, chunkInKey, k.Index+1, k.Count)
	return nil
}

// fileInKey returns the part of a record's key that is the same for all chunks of a file.
func fileInKey(key []byte) []byte {
	if i := bytes.LastIndex(key, []byte(chunkInKey)); i >= 0 {
		return key[:i]
	}
	return key
}
