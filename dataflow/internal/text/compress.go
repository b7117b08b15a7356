package text

import (
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

// Compress calls write with a writer that compresses to w, if the format is one of compression.
func Compress(w io.Writer, format Format, write func(io.Writer) error) (err error) {
	var z io.WriteCloser
	switch format {
	case GzipFormat:
		z = gzip.NewWriter(w)
	case ZstdFormat:
		if z, err = zstd.NewWriter(w, zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true)); err != nil {
			return err
		}
	default:
		return write(w)
	}
	return errors.Join(write(z), z.Close())
}
