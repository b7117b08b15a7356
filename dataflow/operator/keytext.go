package operator

import (
	"fmt"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/internal/render"
)

// maxKeyText limits the bytes of a key in stats.
const maxKeyText = 60

// KeyHashes returns the hash of the key of each record.
func (h *keyedHeader) KeyHashes() []uint64 { return keyedOf(recordsOf(&h.header)).Hashes }

// KeyText returns the key of a record as text for people. It shortens long keys.
func (k *Keyed[K, T]) KeyText(record int) string { return keyText(k.Keys[record]) }

//go:noinline
func keyText(key any) string {
	text, isMasked := render.Masked(key)
	if !isMasked {
		text = fmt.Sprint(key)
	}
	if len(text) > maxKeyText {
		text = text[:maxKeyText] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}
