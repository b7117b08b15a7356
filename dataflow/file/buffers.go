package file

import (
	"cmp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/container"
	"github.com/flyball-stream/flyball/dataflow/internal/paths"
	"github.com/flyball-stream/flyball/dataflow/internal/text"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// maxReaders is the number of files that a source task reads at the same time. Followed files that
// wait for text have no buffer.
const maxReaders = 32

// The memory of a decompressor and of a compressor, by Compression. A zstd stream chooses its window;
// zstd(1) takes at most 8 MiB without --long or --ultra.
var (
	decompressorBytes = [...]int64{Gzip: 96 << 10, Zstd: 10 << 20}
	compressorBytes   = [...]int64{Gzip: 1280 << 10, Zstd: 12 << 20}
)

// Buffers returns the memory of the source's readers. Without I/O, only an option or the end of the
// path shows that files are compressed. The least has one decompressor for each subtask, so that a
// pattern with few matches does not prevent a memory goal.
func (s *source) Buffers(subtasks int) (least, most int64) {
	compression := s.cfg.compression
	for _, c := range []Compression{Gzip, Zstd} {
		if strings.HasSuffix(s.path, c.suffix()) {
			compression = cmp.Or(compression, c)
		}
	}
	reader, decompressor := int64(text.ReadBytes+chunkBytes), decompressorBytes[compression]
	if csv := csvOf(s.newDecoder(&s.cfg)); csv != nil {
		reader += csv.CacheBytes()
	}

	if s.path == standard || decompressor > 0 && !paths.IsPattern(s.path) && s.cfg.compression == ByContent {
		one := reader + text.ReadBytes + decompressor // one file, and what is read ahead of standard input
		return one, one
	}
	n := int64(subtasks)
	return n * (maxReaders*reader + decompressor), n * maxReaders * (reader + decompressor)
}

// Buffers returns the memory of the sink's open files.
func (s *sink) Buffers(subtasks int) (least, most int64) {
	if s.format != nil {
		least, most = container.SpoolBytes(s.format, subtasks)
		if s.partition != nil && s.CommitCost() == operator.KeptOpen {
			most = max(most, int64(subtasks*s.cfg.openFiles)*s.fileBytes())
		}
		return least + int64(subtasks)*s.fileBytes(), most + int64(subtasks)*s.fileBytes()
	}
	least = int64(subtasks) * s.fileBytes()
	if s.partition == nil {
		return least, least
	}
	return least, least * int64(s.cfg.openFiles)
}

// fileBytes returns the memory for each file that a writer may keep open. It counts twice, because
// the files of a transaction are persisted while those of the next one are written.
func (s *sink) fileBytes() int64 {
	if s.stdout != nil {
		return 2 * writeBytes
	}
	return 2 * (writeBytes + compressorBytes[s.cfg.compression])
}

// filesWithin returns how many files each writer may keep open, if all share some bytes. 0 bytes
// are no limit.
func (s *sink) filesWithin(bytes int64, writers int) int {
	if bytes == 0 {
		return s.cfg.openFiles
	}
	return int(max(1, min(int64(s.cfg.openFiles), bytes/int64(max(1, writers))/s.fileBytes())))
}
