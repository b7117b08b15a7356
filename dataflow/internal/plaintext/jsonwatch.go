package plaintext

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode"

	"github.com/flyball-stream/flyball/dataflow/internal/fields"
	"github.com/flyball-stream/flyball/dataflow/operator"
)

const (
	// watchedRecords and watchedBytes limit the input that a [Watch] looks at.
	watchedRecords, watchedBytes = 1000, 4 << 20
	// maxUnknown limits the unknown keys that it keeps of an object, and maxKey their length.
	maxUnknown, maxKey = 200, 64
)

// A Watch looks at the first JSON values of a source, and warns of fields that none of them sets. It does so once: when
// it has seen enough, or at the end of the attempt. It is safe for concurrent use.
type Watch struct {
	// IsOnlySetter says that nothing but JSON sets fields of the records. Otherwise only those get a warning for which
	// the input has a similar key.
	IsOnlySetter bool

	hasColumns bool // in place of fields
	isOn       atomic.Bool

	mu             sync.Mutex
	root           *object // nil after the end
	site           operator.Site
	records, bytes int
}

// An object has the fields of a struct, and the keys of the input that match none.
type object struct {
	fields  []*watched
	unknown map[string]bool
}

type watched struct {
	path, name string
	isOptional bool
	isSet      bool
	inner      *object // nil unless it is a struct
}

// NewWatch returns a watch for records of a type. It does nothing before Start.
func NewWatch(record reflect.Type) *Watch { return &Watch{root: newObject(record, "", nil)} }

// newObject returns nil for a type that is no struct, decodes itself, or is one of the outer types.
func newObject(t reflect.Type, path string, outer []reflect.Type) *object {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || hasOwnForm(t) || slices.Contains(outer, t) || len(outer) > 3 {
		return nil
	}
	o := &object{unknown: map[string]bool{}}
	for _, f := range fields.Of(t, "json", fields.Whole) {
		name, options, _ := strings.Cut(f.Spec, ",")
		inner := newObject(f.Type, path+f.Name+".", append(outer, t))
		if f.Anonymous && name == "" && inner != nil {
			o.fields = append(o.fields, inner.fields...)
		} else if f.IsExported() {
			isOptional := strings.Contains(options, "omit") || f.Type.Kind() == reflect.Pointer
			o.fields = append(o.fields, &watched{
				path: path + f.Name, name: cmp.Or(name, f.Name), isOptional: isOptional, inner: inner,
			})
		}
	}
	return o
}

// Start begins to watch, unless the watch has ended.
func (w *Watch) Start(site operator.Site) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.root == nil || site.Log == nil || site.AtEnd == nil {
		return
	}
	w.site = site
	w.isOn.Store(true)
	site.AtEnd(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.root != nil && w.records > 0 {
			w.end()
		}
	})
}

// See notes the keys of a value. The watch may be nil.
func (w *Watch) See(text []byte) {
	if w != nil && w.isOn.Load() {
		w.see(text)
	}
}

func (w *Watch) see(text []byte) {
	if !json.Valid(text) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.root == nil {
		return
	}
	w.root.see(text)
	w.records, w.bytes = w.records+1, w.bytes+len(text)
	if w.records == watchedRecords || w.bytes >= watchedBytes || w.root.isComplete() {
		w.end()
	}
}

func (o *object) see(text []byte) {
	var members map[string]json.RawMessage
	_ = json.Unmarshal(text, &members) // another value has no keys
	for key, value := range members {
		isKnown := false
		for _, f := range o.fields {
			if strings.EqualFold(f.name, key) {
				f.isSet, isKnown = true, true
				if f.inner != nil {
					f.inner.see(value)
				}
			}
		}
		if !isKnown && len(o.unknown) < maxUnknown && len(key) <= maxKey {
			o.unknown[key] = true
		}
	}
}

func (o *object) isComplete() bool {
	isOpen := func(f *watched) bool { return !f.isSet || !f.inner.isComplete() }
	return o == nil || !slices.ContainsFunc(o.fields, isOpen)
}

func (w *Watch) end() {
	w.isOn.Store(false)
	w.report(w.root, w.IsOnlySetter)
	w.root = nil
}

// report logs the fields that were never set. Those without a similar key are left out unless isStrict is true.
func (w *Watch) report(o *object, isStrict bool) {
	var others []string
	for _, f := range o.fields {
		if f.isSet {
			if f.inner != nil {
				w.report(f.inner, isStrict && !f.isOptional)
			}
		} else if key := similarKey(f.name, o.unknown); w.hasColumns {
			if key != "" {
				key = fmt.Sprintf("; if the key %q is meant, give the column that name", key)
			}
			w.site.Log.Warn(fmt.Sprintf("no record so far has the column %q, so it is NULL%s", f.name, key),
				"records", w.records)
		} else if key != "" {
			w.reportSimilar(f, key, isStrict && !f.isOptional)
		} else if isStrict && !f.isOptional {
			others = append(others, f.path)
		}
	}
	if len(others) > 0 {
		w.site.Log.Warn("no record so far has set some fields; name their keys in json tags, or add omitempty to "+
			"the tags if the input may lack them", "fields", strings.Join(others, ", "), "records", w.records)
	}
}

// reportSimilar reports a field whose key seems to be misspelled. That is a trouble if the field needs a value.
func (w *Watch) reportSimilar(f *watched, key string, isNeeded bool) {
	const advice = "if that is meant, name that key in the field's json tag"
	what := fmt.Sprintf("no record so far has set the field %s, but the input has the key %s", f.path, key)
	if isNeeded {
		w.site.Trouble(what, advice+"; otherwise add omitempty") // only another program ends it
	} else {
		w.site.Log.Warn(what+"; "+advice, "records", w.records)
	}
}

// similarKey returns the key that looks most like a name, or "" if none does.
func similarKey(name string, keys map[string]bool) (best string) {
	letters := func(s string) string {
		return strings.Map(func(r rune) rune {
			if unicode.IsLetter(r) || unicode.IsDigit(r) {
				return unicode.ToLower(r)
			}
			return -1
		}, s)
	}
	a, least := letters(name), maxKey
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		b := letters(key)
		// Both have a start and an end in common, and differ in the middle.
		n, start, end := min(len(a), len(b)), 0, 0
		for start < n && a[start] == b[start] {
			start++
		}
		for start+end < n && a[len(a)-1-end] == b[len(b)-1-end] {
			end++
		}
		differing := max(len(a), len(b)) - start - end
		isPart := n >= 2 && start+end == n && (n > 2 || differing == 0 || hasWordAtEnd(name, key))
		isTypo := n >= 4 && differing <= min(2, n/3)
		if (isPart || isTypo) && differing < least && !hasLongNumber(key) {
			best, least = key, differing
		}
	}
	return best
}

// hasWordAtEnd reports whether the longer of two names ends with the other as a word, as created_at does with At.
func hasWordAtEnd(a, b string) bool {
	if len(a) < len(b) {
		a, b = b, a
	}
	at := len(a) - len(b)
	return at > 0 && strings.EqualFold(a[at:], b) && (unicode.IsUpper(rune(a[at])) || !unicode.IsLetter(rune(a[at-1])))
}

// hasLongNumber reports whether a key has so many digits that it may be data, and no name.
func hasLongNumber(key string) bool {
	return len(strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return r
		}
		return -1
	}, key)) > 2
}
