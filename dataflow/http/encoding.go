package http

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/klauspost/compress/flate"
	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy"
	"github.com/klauspost/compress/zlib"
	"github.com/klauspost/compress/zstd"
)

// A decompressor returns the content of a body. Its caller stops reading at the limit.
type decompressor func(body []byte, limit int64) (io.ReadCloser, error)

// decompressors has the values of Content-Encoding.
var decompressors = map[string]decompressor{
	"": nil, "identity": nil, "gzip": openGzip, "x-gzip": openGzip, "deflate": openDeflate, "zlib": openDeflate,
	"zstd": openZstd, "snappy": openSnappy, "x-snappy-framed": openSnappy,
}

var errEncoding = reject(http.StatusUnsupportedMediaType,
	"compress the body once at most, with gzip, deflate, zstd or snappy, and name that in Content-Encoding").
	with("Accept-Encoding", "gzip, deflate, zstd, snappy")

func encodingOf(h http.Header) string {
	return strings.ToLower(strings.Join(h.Values("Content-Encoding"), ","))
}

func openGzip(body []byte, _ int64) (io.ReadCloser, error) {
	return gzip.NewReader(bytes.NewReader(body))
}

// openDeflate also takes a stream without the header of zlib, which some senders omit.
func openDeflate(body []byte, _ int64) (io.ReadCloser, error) {
	r, err := zlib.NewReader(bytes.NewReader(body))
	if errors.Is(err, zlib.ErrHeader) {
		return flate.NewReader(bytes.NewReader(body)), nil
	}
	return r, err
}

// zstdWindow is the largest window that RFC 9659 allows in HTTP. A frame of one segment has a window of its own size.
const zstdWindow = 8 << 20

func openZstd(body []byte, limit int64) (io.ReadCloser, error) {
	r, err := zstd.NewReader(bytes.NewReader(body), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true),
		zstd.WithDecoderMaxWindow(uint64(max(zstdWindow, limit))))
	if err != nil {
		return nil, err
	}
	return r.IOReadCloser(), nil
}

// openSnappy takes a block, as Prometheus and Vector send it, or frames. Senders use the same name for both.
func openSnappy(body []byte, limit int64) (io.ReadCloser, error) {
	if bytes.HasPrefix(body, []byte("\xff\x06\x00\x00sNaPpY")) {
		return io.NopCloser(snappy.NewReader(bytes.NewReader(body))), nil
	}
	if n, err := snappy.DecodedLen(body); err == nil && int64(n) > limit {
		return nil, &http.MaxBytesError{Limit: limit}
	}
	content, err := snappy.Decode(nil, body)
	return io.NopCloser(bytes.NewReader(content)), err
}
