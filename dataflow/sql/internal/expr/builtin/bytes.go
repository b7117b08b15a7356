package builtin

import (
	"crypto/md5"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/crc32"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

var byteas = table{
	"md5(text|bytea) text": ofText(func(s string) string { return hex.EncodeToString(new(md5.Sum([]byte(s)))[:]) }),
	"sha224(bytea) bytea":  digest(sha256.New224),
	"sha256(bytea) bytea":  digest(sha256.New),
	"sha384(bytea) bytea":  digest(sha512.New384),
	"sha512(bytea) bytea":  digest(sha512.New),
	"crc32(bytea) int8":    func(c *Site, a value) value { return c.number(int64(crc32.ChecksumIEEE([]byte(a.S)))) },

	"encode(bytea, text!) text":       encode,
	"decode(text, text!) bytea":       decode,
	"convert_to(text, text!) bytea":   recode,
	"convert_from(bytea, text!) text": recode,
	"get_byte(bytea, int4) int4": func(c *Site, a, i value) value {
		c.need(0 <= i.N && i.N < size(a), "the index of get_byte is out of range")
		return c.number(int64(a.S[i.N]))
	},
}

const badEncoding = "unrecognized encoding; use hex, base64 or escape"

func bytea(s string) value { return value{Kind: row.Bytea, S: s} }

func digest(newHash func() hash.Hash) One {
	return func(_ *Site, a value) value {
		h := newHash()
		h.Write([]byte(a.S))
		return bytea(string(h.Sum(nil)))
	}
}

func encode(c *Site, a, encoding value) value {
	var b []byte
	switch strings.ToLower(encoding.S) {
	case "hex":
		b = hex.AppendEncode(b, []byte(a.S))
	case "base64":
		const perLine = 57
		for line := range slices.Chunk([]byte(a.S), perLine) {
			b = base64.StdEncoding.AppendEncode(b, line)
			if len(line) == perLine {
				b = append(b, '\n')
			}
		}
	case "escape":
		for _, x := range []byte(strings.ReplaceAll(a.S, `\`, `\\`)) {
			if x == 0 || x >= utf8.RuneSelf {
				b = fmt.Appendf(b, `\%03o`, x)
			} else {
				b = append(b, x)
			}
		}
	default:
		c.fail(badEncoding)
	}
	return row.TextOf(string(b))
}

func decode(c *Site, a, encoding value) value {
	switch strings.ToLower(encoding.S) {
	case "hex":
		a.S = `\x` + a.S
	case "base64":
		b, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(a.S), ""))
		return c.must(bytea(string(b)), err)
	case "escape":
		c.need(!strings.HasPrefix(a.S, `\x`), "invalid input syntax for the encoding escape")
	default:
		c.fail(badEncoding)
	}
	return c.must(row.Parse(a.S, row.Type{Kind: row.Bytea}, nil))
}

func recode(c *Site, a, encoding value) value {
	if !strings.EqualFold(encoding.S, "utf8") && !strings.EqualFold(encoding.S, "utf-8") {
		fault.Refuse(c.At, "an encoding other than UTF8", "convert it in a Go function")
	}
	return value{Kind: c.Kind, S: c.must(row.Parse(a.S, row.Type{Kind: row.Text}, nil)).S}
}
