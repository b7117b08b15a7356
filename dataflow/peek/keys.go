package peek

import (
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/internal/jsontype"
	"github.com/flyball-stream/flyball/dataflow/internal/keytext"
	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Keys describes the keys of a stream. Their text is that of a string or of a type with a text form, and otherwise JSON
// with all fields. A string that is not UTF-8 is written as in Go, with its quotes.
type Keys struct {
	keyType *codec.KeyType
	hash    func(key unsafe.Pointer) uint64
}

// A Key is a key of a stream.
type Key struct {
	Hash  uint64
	of    *Keys
	value unsafe.Pointer
}

// newKeys returns nil for a type that the verbs refuse. Hash is a function, or the zero Value for that of package
// codec.
func newKeys(t reflect.Type, hash reflect.Value) *Keys {
	keyType, err := codec.KeyTypeOf(t)
	if err != nil {
		return nil
	}
	if hash.IsValid() && hash.Type().In(0) == t {
		return &Keys{keyType, func(key unsafe.Pointer) uint64 {
			return hash.Call([]reflect.Value{reflect.NewAt(t, key).Elem()})[0].Uint()
		}}
	}
	hasher, err := codec.HasherOf(t)
	if err != nil {
		return nil
	}
	return &Keys{keyType, hasher.Hash}
}

// Type returns the Go type of the keys.
func (k *Keys) Type() string { return typeName(k.keyType.Reflect()) }

// Example returns the text of the zero key, or "" if keys are not written as JSON.
func (k *Keys) Example() string {
	if keytext.IsText(k.keyType.Reflect()) {
		return ""
	}
	text, _ := keytext.Format(reflect.New(exported(k.keyType.Reflect())))
	return text
}

// Parse returns the key that a text stands for.
func (k *Keys) Parse(text string) (key Key, err error) {
	t := k.keyType.Reflect()
	v := reflect.New(t)
	err = operator.Call(func() error {
		if !parseSpecial(text, v.Elem()) {
			if err := keytext.Parse(text, reflect.NewAt(exported(t), v.UnsafePointer()), t); err != nil {
				return err
			}
		}
		k.keyType.Canonicalize(v.UnsafePointer())
		key = Key{k.hash(v.UnsafePointer()), k, v.UnsafePointer()}
		return nil
	})
	return key, err
}

// parseSpecial parses the keys that neither UTF-8 nor JSON has a text for, and reports whether the text is one.
func parseSpecial(text string, key reflect.Value) bool {
	if s, err := strconv.Unquote(text); err == nil && key.Kind() == reflect.String && !utf8.ValidString(s) {
		key.SetString(s)
		return true
	}
	if s := strings.Trim(text, `"`); key.CanFloat() && (s == "NaN" || s == "+Inf" || s == "-Inf") {
		f, _ := strconv.ParseFloat(s, 64)
		key.SetFloat(f)
		return true
	}
	return false
}

// String returns the text of the key.
func (k Key) String() string { return formatKey(k.of.keyType.Reflect(), k.value) }

func (k Key) is(other unsafe.Pointer) bool { return k.of.keyType.Equal(k.value, other) }

// maxKey limits the bytes of the text of a key.
const maxKey = 1 << 10

// formatKey returns the text of a key. [Keys.Parse] accepts it unless it is cut, or has a secret.
func formatKey(t reflect.Type, key unsafe.Pointer) (text string) {
	err := operator.Call(func() (err error) {
		text, err = keytext.Format(reflect.NewAt(exported(t), key))
		return err
	})
	if err != nil || render.HasSecret(t) {
		text = render.At(t, key).JSON
	}
	if len(text) > maxKey {
		return strings.ToValidUTF8(text[:maxKey], "") + "…"
	}
	if !utf8.ValidString(text) {
		return strconv.Quote(text)
	}
	return strings.Clone(text) // it may point into a batch or a table
}

// exported returns a type with the memory layout of t in which package encoding/json sees all fields. That is t itself
// if it does so already.
func exported(t reflect.Type) reflect.Type {
	if keytext.IsText(t) || jsontype.IsUnmarshaler(t) {
		return t
	}
	if t.Kind() == reflect.Array && exported(t.Elem()) != t.Elem() {
		return reflect.ArrayOf(t.Len(), exported(t.Elem()))
	}
	if t.Kind() != reflect.Struct {
		return t
	}

	var fields []reflect.StructField
	isSame := true
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		isHidden := !f.IsExported() || name == "-"
		switch {
		case f.Name == "_":
			name, isHidden = "-", false
		case isHidden || name == "":
			name = f.Name
		}
		of := exported(f.Type)
		isSame = isSame && !isHidden && of == f.Type
		fields = append(fields, reflect.StructField{
			Name: fmt.Sprint("F", len(fields)), Type: of, Tag: reflect.StructTag(fmt.Sprintf("json:%q", name)),
		})
	}
	if isSame {
		return t
	}
	return reflect.StructOf(fields)
}

// typeName returns the name of a type without the paths of packages, which type arguments have.
func typeName(t reflect.Type) string {
	name := t.String()
	for {
		end := strings.IndexByte(name, '/')
		if end < 0 {
			return name
		}
		name = name[:strings.LastIndexAny(name[:end], "[], *(")+1] + name[end+1:]
	}
}
