package parquet

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	meta "github.com/parquet-go/parquet-go/format"
)

// This file helps parquet-go 0.34 with two kinds of valid pages: it panics at a page without values, which pyarrow
// writes, and fails on one whose compressed part is empty, which Spark writes if all values are null.

// A pageFilter gives the library the pages of a column without those that have no values. It must be read in order.
type pageFilter struct {
	in     *bufio.Reader
	next   int64        // offset of the next read, as the library counts
	header bytes.Buffer // the unread part of the current page's
	left   int          // bytes of the current page behind its header
}

func (f *pageFilter) ReadAt(b []byte, at int64) (n int, err error) {
	if at != f.next {
		return 0, errors.New("its pages are out of order")
	}
	for f.header.Len() == 0 && f.left == 0 {
		if err := f.nextPage(); err != nil {
			return 0, err
		}
	}
	if f.header.Len() > 0 {
		n, err = f.header.Read(b)
	} else {
		n, err = f.in.Read(b[:min(len(b), f.left)])
		f.left -= n
	}
	f.next += int64(n)
	return n, err
}

// nextPage reads the header of a page, and skips the page if it is empty.
func (f *pageFilter) nextPage() error {
	if _, err := f.in.Peek(1); err != nil {
		return err
	}
	var h meta.PageHeader
	in := new(thrift.CompactProtocol).NewReader(io.TeeReader(f.in, &f.header))
	if err := thrift.NewDecoder(in).Decode(&h); err != nil || h.CompressedPageSize < 0 {
		return fmt.Errorf("the header of a page is invalid: %v", err)
	}
	if h.Type == meta.DataPageV2 && h.DataPageHeaderV2.Valid && h.DataPageHeaderV2.V.NumValues == 0 ||
		h.Type == meta.DataPage && h.DataPageHeader.Valid && h.DataPageHeader.V.NumValues == 0 {
		f.header.Reset()
		_, err := f.in.Discard(int(h.CompressedPageSize))
		return err
	}
	f.left = int(h.CompressedPageSize)
	return nil
}

// A lenientCodec decompresses nothing to nothing.
type lenientCodec struct{ compress.Codec }

func (c lenientCodec) Decode(dst, src []byte) ([]byte, error) {
	if len(src) == 0 {
		return dst[:0], nil
	}
	return c.Codec.Decode(dst, src)
}

var lenientCodecs = pq.FileCompressionCodecs(
	lenientCodec{&pq.Snappy}, lenientCodec{&pq.Gzip}, lenientCodec{&pq.Zstd}, lenientCodec{&pq.Brotli},
	lenientCodec{&pq.Lz4Raw},
)
