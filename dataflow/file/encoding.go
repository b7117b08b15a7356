package file

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Decoder converts text to UTF-8. The decoders of golang.org/x/text/encoding do.
type Decoder interface {
	Reset()
	Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error)
}

// Encoding sets the encoding of text that is not UTF-8, such as charmap.Windows1252 of
// golang.org/x/text/encoding/charmap for files of a spreadsheet on Windows:
//
//	file.ReadCSV(g, "visitors", p.In, file.Encoding[Visitor](charmap.Windows1252))
//
// The text of the records is then UTF-8. A line with bytes that are invalid in the encoding is not
// a record, see [dataflow.OnError].
//
// UTF-16 needs no option: such files are recognized by their byte order mark.
func Encoding[T any, D Decoder](e interface{ NewDecoder() D }) dataflow.ReadOption[T] {
	return option[T]("Encoding", func(cfg *config) error {
		if e == nil {
			return errors.New("the encoding is nil")
		}
		return cfg.setEncoding(e, func() Decoder { return e.NewDecoder() })
	})
}

// setEncoding sets the encoding e, whose decoders newDecoder makes.
func (cfg *config) setEncoding(e any, newDecoder func() Decoder) error {
	for c := range byte(utf8.RuneSelf) {
		text, err := toUTF8(newDecoder(), nil, []byte{c})
		if err != nil || !bytes.Equal(text, []byte{c}) {
			return fmt.Errorf("%v does not contain ASCII, in which lines end and columns are separated; "+
				"convert the files", e)
		}
	}

	cfg.encoding = &charset{fmt.Sprint(e), newDecoder}
	return nil
}

// A charset is an encoding without the type parameter of its decoders.
type charset struct {
	name       string
	newDecoder func() Decoder
}

// maxGrowth is how many times longer an input can become in UTF-8, in which a character has up to
// four bytes.
const maxGrowth = utf8.UTFMax

// toUTF8 converts a whole text. It uses the memory of buf if that is large enough.
func toUTF8(d Decoder, buf, text []byte) ([]byte, error) {
	if most := maxGrowth * (len(text) + 1); cap(buf) < most {
		buf = make([]byte, most)
	}
	buf = buf[:cap(buf)]
	d.Reset()
	n, _, err := d.Transform(buf, text, true)
	return buf[:n], err
}

// A recoder converts lines to UTF-8 before another decoder reads them.
type recoder struct {
	decoder
	encoding string
	toUTF8   Decoder
	buf      []byte
}

// withEncoding wraps the decoders of decode so that they read files in the encoding of the options.
func withEncoding(decode func(*config) decoder) func(*config) decoder {
	return func(c *config) decoder {
		if c.encoding == nil {
			return decode(c)
		}
		return &recoder{decoder: decode(c), encoding: c.encoding.name, toUTF8: c.encoding.newDecoder()}
	}
}

func (r *recoder) Header(line []byte) (bool, error) {
	line, err := r.recode(line)
	if err != nil {
		return false, err
	}
	return r.decoder.Header(line)
}

func (r *recoder) Decode(line []byte, record unsafe.Pointer) (bool, error) {
	line, err := r.recode(line)
	if err != nil {
		return false, err
	}
	return r.decoder.Decode(line, record)
}

// recode returns a line in UTF-8. The result is valid until the next call.
func (r *recoder) recode(line []byte) (_ []byte, err error) {
	if !bytes.ContainsFunc(line, func(c rune) bool { return c >= utf8.RuneSelf }) {
		return line, nil
	}
	r.buf, err = toUTF8(r.toUTF8, r.buf, line)
	if err != nil || bytes.ContainsRune(r.buf, utf8.RuneError) {
		return nil, fmt.Errorf("the line has bytes that %v does not have; name its encoding with "+
			remedy.Say("file.Encoding"),
			r.encoding)
	}
	return r.buf, nil
}
