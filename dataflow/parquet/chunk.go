package parquet

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"
	"sync"
	"unsafe"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/rle"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"
)

// Limits of pages. A page of data ends with the row in which it reaches one of the first two.
const (
	pageValues      = 32 << 10
	pageBytes       = 512 << 10
	dictionaryBytes = 1 << 20
)

// A pageWriter writes columns as pages of version 1, plain or with a dictionary, which all readers know.
type pageWriter struct {
	file  *fileWriter
	chunk meta.ColumnMetaData

	numbers                   map[string]int32 // of the entries of the dictionary
	indexes                   []int32          // of all values, in the dictionary
	page, encoded, compressed []byte
}

var pageWriters = sync.Pool{New: func() any { return &pageWriter{numbers: map[string]int32{}} }}

// writeChunk writes the values of a column in a row group.
func (w *pageWriter) writeChunk(file *fileWriter, n *node, v *vector) meta.ColumnMetaData {
	count := max(len(v.definitions), len(v.numbers))
	w.file, w.chunk = file, meta.ColumnMetaData{
		Type: meta.Type(v.kind), Encoding: []meta.Encoding{meta.Plain, meta.RLE}, PathInSchema: n.Path(),
		Codec: file.codec.CompressionCodec(), NumValues: int64(count),
	}
	defer func() { w.file = nil }()

	bounded, encoding := v, meta.Plain
	if entries := w.makeDictionary(v); entries != nil {
		bounded, encoding = entries, meta.RLEDictionary
		w.chunk.Encoding, w.chunk.DictionaryPageOffset = append(w.chunk.Encoding, encoding), file.offset
		w.page = entries.appendPlain(w.page[:0])
		w.writePage(meta.PageHeader{Type: meta.DictionaryPage, DictionaryPageHeader: thrift.New(
			meta.DictionaryPageHeader{NumValues: int32(len(entries.numbers)), Encoding: meta.Plain})})
	}
	w.chunk.Statistics.NullCount = int64(count - len(v.numbers))
	w.chunk.Statistics.MinValue, w.chunk.Statistics.MaxValue = bounded.bounds(n.meaning)

	w.chunk.DataPageOffset = file.offset
	for rest, indexes := *v, w.indexes; count > 0; {
		page, values := rest.cutPage()
		w.page = w.page[:0]
		w.addLevels(page.repetitions, page.repetition)
		w.addLevels(page.definitions, page.definition)
		if encoding == meta.Plain {
			w.page = page.appendPlain(w.page)
		} else {
			var err error
			w.encoded, err = pq.RLEDictionary.EncodeInt32(w.encoded, indexes[:len(page.numbers)])
			w.page, indexes = append(w.page, w.encoded...), indexes[len(page.numbers):]
			file.fail(err)
		}
		w.writePage(meta.PageHeader{Type: meta.DataPage, DataPageHeader: thrift.New(meta.DataPageHeader{
			NumValues: int32(values), Encoding: encoding, DefinitionLevelEncoding: meta.RLE,
			RepetitionLevelEncoding: meta.RLE,
			Statistics:              meta.Statistics{NullCount: int64(values - len(page.numbers))},
		})})
		count -= values
	}
	return w.chunk
}

// makeDictionary returns the distinct strings of a vector, and sets the indexes. It returns nil for other types, and as
// soon as the strings turn out to repeat too seldom.
func (w *pageWriter) makeDictionary(v *vector) *vector {
	const sample, pause = 16 << 10, 3
	if v.kind != pq.ByteArray || len(v.numbers) == 0 {
		return nil
	}
	if v.plainGroups > 0 {
		v.plainGroups--
		return nil
	}
	defer clear(w.numbers) // its keys point into the vector
	entries, rest := &vector{column: v.column}, v.bytes
	w.indexes = w.indexes[:0]
	for i, size := range v.numbers {
		value := unsafe.String(unsafe.SliceData(rest), size)
		rest = rest[size:]
		index, ok := w.numbers[value]
		if !ok {
			index = int32(len(w.numbers))
			w.numbers[value] = index
			entries.numbers, entries.bytes = append(entries.numbers, size), append(entries.bytes, value...)
			if len(entries.bytes) > dictionaryBytes || i >= sample && int(index) > i*3/4 {
				v.plainGroups = pause
				return nil
			}
		}
		w.indexes = append(w.indexes, index)
	}
	if len(entries.numbers) > len(v.numbers)*3/4 {
		return nil
	}
	return entries
}

// cutPage removes the rows of a page from the start of a vector. It returns them, and their number of values.
func (v *vector) cutPage() (page vector, values int) {
	count, present, size := max(len(v.definitions), len(v.numbers)), 0, 0
	hasBytes := v.hasBytes()
	if v.definition == 0 && !hasBytes {
		values = min(count, pageValues)
		present = values
	}
	for ; values < count; values++ {
		if (values >= pageValues || size >= pageBytes) && (v.repetition == 0 || v.repetitions[values] == 0) {
			break
		}
		if v.definition == 0 || v.definitions[values] == v.definition {
			if hasBytes {
				size += int(v.numbers[present])
			}
			present++
		}
	}
	return vector{
		column: v.column, numbers: cut(&v.numbers, present), bytes: cut(&v.bytes, size),
		definitions: cut(&v.definitions, values), repetitions: cut(&v.repetitions, values),
	}, values
}

// cut removes up to n elements from the start of a slice, and returns them.
func cut[N integer](s *[]N, n int) (head []N) {
	n = min(n, len(*s))
	head, *s = (*s)[:n], (*s)[n:]
	return head
}

// appendPlain appends the values that are present, in the encoding PLAIN.
func (v *vector) appendPlain(b []byte) []byte {
	switch v.kind {
	case pq.FixedLenByteArray:
		return append(b, v.bytes...)
	case pq.ByteArray:
		rest := v.bytes
		for _, size := range v.numbers {
			b, rest = append(binary.LittleEndian.AppendUint32(b, uint32(size)), rest[:size]...), rest[size:]
		}
	case pq.Int64, pq.Double:
		for _, n := range v.numbers {
			b = binary.LittleEndian.AppendUint64(b, n)
		}
	case pq.Int32, pq.Float:
		for _, n := range v.numbers {
			b = binary.LittleEndian.AppendUint32(b, uint32(n))
		}
	default:
		for i, n := range v.numbers {
			if i%8 == 0 {
				b = append(b, 0)
			}
			b[len(b)-1] |= byte(n) << (i % 8)
		}
	}
	return b
}

// addLevels adds levels to the page, unless the column has none.
func (w *pageWriter) addLevels(levels []byte, highest byte) {
	if highest == 0 {
		return
	}
	var err error
	w.encoded, err = (&rle.Encoding{BitWidth: bits.Len8(highest)}).EncodeLevels(w.encoded, levels)
	w.page = append(binary.LittleEndian.AppendUint32(w.page, uint32(len(w.encoded))), w.encoded...)
	w.file.fail(err)
}

// writePage compresses the page, and writes it behind its header.
func (w *pageWriter) writePage(h meta.PageHeader) {
	var err error
	w.compressed, err = w.file.codec.Encode(w.compressed[:cap(w.compressed)], w.page)
	w.file.fail(err)
	h.UncompressedPageSize, h.CompressedPageSize = int32(len(w.page)), int32(len(w.compressed))
	h.CRC = int32(crc32.ChecksumIEEE(w.compressed))
	header := w.file.writeThrift(&h)
	w.file.write(w.compressed)
	w.chunk.TotalUncompressedSize += int64(header + len(w.page))
	w.chunk.TotalCompressedSize += int64(header + len(w.compressed))
}
