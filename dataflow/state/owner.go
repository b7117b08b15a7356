package state

import (
	"reflect"
	"slices"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// Owner returns a function that replaces a key of type t by a copy of it and of everything that it points at. It
// returns nil if keys point at nothing. The function is the default of [TableSpec.Own], and is for one goroutine.
func Owner(t reflect.Type) (func(key unsafe.Pointer), error) {
	c, err := codec.OfType(t)
	if err != nil {
		return nil, err
	}
	k, err := codec.KeyTypeOf(t)
	if err != nil {
		return nil, err
	}
	return owner(k, c), nil
}

// owner implements [Owner]. It copies a key with other pointers than strings by encoding and decoding it. The copy
// matters because a key is often a part of a line, and lines share memory: without a copy, a word of five bytes would
// keep kilobytes in memory.
func owner(t *codec.KeyType, c KeyCodec) func(key unsafe.Pointer) {
	isNoString := func(p part) bool { return p.kind != reflect.String }
	switch s := shapeOf(t.Reflect()); {
	case codec.SizerOf(t.Reflect()) == nil:
		return nil
	case t.Reflect().Kind() == reflect.String || s != nil && !slices.ContainsFunc(s.parts, isNoString):
		return func(key unsafe.Pointer) {
			for _, offset := range t.Pointers() {
				text := (*string)(unsafe.Add(key, offset))
				*text = strings.Clone(*text)
			}
		}
	}

	var buf []byte
	own := t.New()
	return func(key unsafe.Pointer) {
		var err error
		if buf, err = c.Append(buf[:0], key); err == nil {
			_, err = c.Decode(buf, own)
		}
		if err == nil && t.Equal(own, key) { // otherwise the key cannot be encoded, which the next capture reports
			t.Copy(key, own)
		}
		t.Zero(own)
	}
}
