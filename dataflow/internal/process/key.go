package process

import (
	"encoding"
	"reflect"
	"strings"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/raw"
)

// key is a key of a stream without its type, because the state handles have no type parameter for
// it. The keySpace of the processor decides which field has the key; the other field is zero.
type key struct {
	text string // a string key, or the encoding of a key that does not fit into pair
	pair        // the memory of a key of fixed size, followed by zeros
}

// pair is the memory of a key of up to 16 bytes. Tables store it if the key has more than 8 bytes.
type pair struct{ lo, hi uint64 }

// clone returns a copy of the key that shares no memory with it.
func (k key) clone() key {
	k.text = strings.Clone(k.text)
	return k
}

// keyForm is the field of key that holds the keys of a stream.
type keyForm uint8

const (
	textForm keyForm = iota // key.text
	wordForm                // key.lo
	pairForm                // key.pair
)

// fieldTypes has the type of the field for each form.
var fieldTypes = [...]reflect.Type{
	textForm: reflect.TypeFor[string](), wordForm: reflect.TypeFor[uint64](), pairForm: reflect.TypeFor[pair](),
}

// keySpace converts the keys of a stream between their own type, their form in tables and their
// encoding in checkpoints. The encoding is the same as if tables had keys of the original type.
type keySpace struct {
	*raw.Type
	codec    *codec.Untyped
	hashOf   func(typed unsafe.Pointer) uint64
	form     keyForm
	isString bool           // the keys are strings
	scratch  unsafe.Pointer // a key of the original type
}

func newKeySpace(t reflect.Type, hash func(typed unsafe.Pointer) uint64) (*keySpace, error) {
	c, err := codec.OfType(t)
	if err != nil {
		return nil, err
	}

	k := &keySpace{Type: raw.TypeOf(t), codec: c, hashOf: hash}
	k.isString, k.scratch = t.Kind() == reflect.String && !encodesItself(t), k.New()
	switch fixed := hasFixedForm(t); {
	case fixed && t.Size() <= unsafe.Sizeof(key{}.lo):
		k.form = wordForm
	case fixed && t.Size() <= unsafe.Sizeof(key{}.pair):
		k.form = pairForm
	}
	return k, nil
}

// hasFixedForm reports whether canonical values of t are equal exactly if all bytes of their
// memory are equal. It returns false for types with pointers, with padding, or with parts that
// encode themselves.
func hasFixedForm(t reflect.Type) bool {
	if encodesItself(t) {
		return false
	}
	switch k := t.Kind(); k {
	case reflect.Array:
		return hasFixedForm(t.Elem())
	case reflect.Struct:
		var size uintptr
		for f := range t.Fields() {
			if f.Name == "_" || !hasFixedForm(f.Type) { // == ignores blank fields
				return false
			}
			size += f.Type.Size()
		}
		return size == t.Size()
	default:
		return reflect.Bool <= k && k <= reflect.Complex128 && k != reflect.Uintptr
	}
}

func encodesItself(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
}

// isDirect reports whether the field of an untyped key has the memory of the typed key, and not its
// encoding.
func (k *keySpace) isDirect() bool { return k.form != textForm || k.isString }

// erase stores the untyped form of a canonical key in *to, which has a key of the same space or is
// zero. If the key must be encoded, erase appends the encoding to dst and returns the longer slice.
// The untyped key then points into it, so it is valid until the caller reuses that memory.
func (k *keySpace) erase(to *key, typed unsafe.Pointer, dst []byte) (scratch []byte, err error) {
	if k.isDirect() {
		k.Copy(k.field(to), typed)
		return dst, nil
	}
	dst, err = k.codec.Append(dst, typed)
	to.text = unsafe.String(unsafe.SliceData(dst), len(dst))
	return dst, err
}

// field returns the field of a key that the space uses.
func (k *keySpace) field(untyped *key) unsafe.Pointer {
	if k.form == textForm {
		return unsafe.Pointer(&untyped.text)
	}
	return unsafe.Pointer(&untyped.pair)
}

// restore is the reverse of erase.
func (k *keySpace) restore(typed unsafe.Pointer, untyped key) error {
	if k.isDirect() {
		k.Copy(typed, k.field(&untyped))
		return nil
	}
	_, err := k.codec.Decode(unsafe.Slice(unsafe.StringData(untyped.text), len(untyped.text)), typed)
	return err
}

func (k *keySpace) hash(untyped key) uint64 {
	if err := k.restore(k.scratch, untyped); err != nil {
		return 0 // impossible: erase or decode has made the key
	}
	return k.hashOf(k.scratch)
}

// encode appends the encoding of a key, given the field that has it.
func (k *keySpace) encode(dst []byte, field unsafe.Pointer) ([]byte, error) {
	if !k.isDirect() {
		return append(dst, *(*string)(field)...), nil
	}
	return k.codec.Append(dst, field) // its memory is the same as that of the typed key
}

// decode is the reverse of encode.
func (k *keySpace) decode(src []byte, field unsafe.Pointer) ([]byte, error) {
	if k.isDirect() {
		return k.codec.Decode(src, field)
	}
	rest, err := k.codec.Decode(src, k.scratch)
	if err != nil {
		return nil, err
	}
	var untyped key
	_, err = k.erase(&untyped, k.scratch, nil)
	*(*string)(field) = untyped.text
	return rest, err
}
