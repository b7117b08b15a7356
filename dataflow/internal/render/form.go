package render

import (
	"encoding"
	"fmt"
	"math"
	"reflect"
	"strings"
	"sync"
	"time"
)

// A form says how the values of a type are shown.
type form struct {
	fields []field // of a struct
	method method
	// isShared says that a struct has a lock. Another goroutine may be changing it, and reading a map then would end
	// the process.
	isShared bool
	contents
}

type field struct {
	name     string
	index    int
	isSecret bool
}

// contents describes all that values of a type may lead to.
type contents struct {
	hasSecret, hasInterface, hasLetter, hasReferences, isRecursive bool
}

// A method is the way to the text of a value.
type method int

const (
	noMethod method = iota
	timeMethod
	redactedMethod
	errorMethod
	textMethod
	stringMethod
)

type (
	timer    interface{ Time() time.Time }  // an operator.Timestamp
	redacter interface{ Redacted() string } // a url.URL
)

var forms sync.Map // by reflect.Type

func formOf(t reflect.Type) *form {
	if f, ok := forms.Load(t); ok {
		return f.(*form)
	}
	f, isOpaque := &form{}, true
	f.contents.add(t, map[reflect.Type]bool{})
	if t.Kind() == reflect.Struct {
		isMessage := t.NumField() > 0 && strings.HasPrefix(t.Field(0).Type.PkgPath(), "google.golang.org/protobuf/")
		for s := range t.Fields() {
			if isMessage && !s.IsExported() { // the caches of the library
				continue
			}
			isOpaque = isOpaque && !s.IsExported()
			f.isShared = f.isShared || isLock(s.Type)
			if s.Name != "_" && s.Tag.Get("flyball") != "-" {
				f.fields = append(f.fields, field{s.Name, s.Index[0], isSecret(s)})
			}
		}
	}
	f.method = f.chooseMethod(t, isOpaque)
	forms.Store(t, f)
	return f
}

func isLock(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.PkgPath() == "sync" || t.PkgPath() == "internal/sync"
}

func isSecret(f reflect.StructField) bool {
	tag := f.Tag.Get("flyball")
	return tag == "secret" || strings.HasSuffix(tag, ",secret")
}

// add adds a type. Open is true for the types that lead to it, and false for those that have been added.
func (c *contents) add(t reflect.Type, open map[reflect.Type]bool) {
	if isOpen, seen := open[t]; seen {
		c.isRecursive = c.isRecursive || isOpen
		return
	}
	open[t] = true
	switch t.Kind() {
	case reflect.Struct:
		c.hasLetter = c.hasLetter || isOfEngine(t, "DeadLetter")
		for f := range t.Fields() {
			c.hasSecret = c.hasSecret || isSecret(f)
			c.add(f.Type, open)
		}
	case reflect.Map:
		c.add(t.Key(), open)
		fallthrough
	case reflect.Pointer, reflect.Slice:
		c.hasReferences = true
		fallthrough
	case reflect.Array:
		c.add(t.Elem(), open)
	case reflect.Interface:
		c.hasInterface, c.hasReferences = true, true
	}
	open[t] = false
}

// chooseMethod returns the method that describes a value better than its contents do. A method could reveal a secret,
// follow a cycle for ever, or, with a pointer receiver, change memory that the value shares with its copy.
func (c contents) chooseMethod(t reflect.Type, isOpaque bool) method {
	p := reflect.PointerTo(t) // has no methods if t is a pointer or an interface
	switch {
	case c.hasSecret || c.isRecursive:
	case p.Implements(reflect.TypeFor[redacter]()):
		return redactedMethod
	case p.Implements(reflect.TypeFor[error]()):
		return errorMethod
	case !isOpaque:
	case t.Kind() == reflect.Int64 && p.Implements(reflect.TypeFor[timer]()):
		return timeMethod
	case p.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return textMethod
	case t.Implements(reflect.TypeFor[fmt.Stringer]()) && t.Kind() != reflect.Pointer && t.Kind() != reflect.Interface,
		p.Implements(reflect.TypeFor[fmt.Stringer]()) && !c.hasReferences:
		return stringMethod
	}
	return noMethod
}

// textOf returns the text that a value gives of itself. It reports false if there is none, or if the method fails.
func (f *form) textOf(v reflect.Value) (text string, ok bool) {
	if f.method == noMethod {
		return "", false
	}
	defer func() { _ = recover() }()
	switch p := copyOf(v).Addr().Interface(); f.method {
	case timeMethod:
		if v.Int() == math.MinInt64 || v.Int() == math.MaxInt64 {
			return "none", true
		}
		return p.(timer).Time().Format(time.RFC3339Nano), true
	case redactedMethod:
		return p.(redacter).Redacted(), true
	case errorMethod:
		return p.(error).Error(), true
	case textMethod:
		b, err := p.(encoding.TextMarshaler).MarshalText()
		return string(b), err == nil
	default:
		return p.(fmt.Stringer).String(), true
	}
}

// HasSecret reports whether a type leads to a field that is tagged as a secret.
func HasSecret(t reflect.Type) bool { return formOf(t).hasSecret }

// Masked returns the JSON of a value that has a secret. It reports false for other values.
func Masked(v any) (text string, ok bool) {
	if v == nil {
		return "", false
	}
	f := formOf(reflect.TypeOf(v))
	if !f.hasSecret && !f.hasInterface && !f.hasLetter {
		return "", false
	}
	t := Value(reflect.ValueOf(v))
	return t.JSON, t.IsMasked || f.hasSecret
}
