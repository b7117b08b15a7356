package process

import (
	"errors"
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// Handle is the common part of the cells of all kinds of state: the author's declaration,
// and the processor that the state belongs to.
type Handle struct {
	name           string
	value          reflect.Type     // of the values, or of the elements of a list
	ttl            time.Duration    // 0: state does not expire
	processingTime bool             // the TTL is in processing time
	versions       bool             // see WithVersions
	meaning        []state.Property // see WithProperty
	group          string           // see WithGroup; empty: the handle has no group
	hasRows        bool             // see WithRows
	rowOf          RowOf            // see WithRows
	dueOf          DueOf            // see WithDue
	mistake        error            // of an option
	owner          *Scope           // scope of the processor that the handle is bound to
}

// WithTTL makes state expire d after a write, in event time or in processing time.
func WithTTL(d time.Duration, processingTime bool) func(*Handle) {
	return func(h *Handle) {
		if d <= 0 {
			h.mistake = fmt.Errorf("the time to live is %v; it must be positive", d)
		}
		h.ttl, h.processingTime = d, processingTime
	}
}

// WithLayout says whether a handle's entries may have a layout that a release has added, so that
// earlier releases refuse them instead of misreading them. This one reads both layouts.
func WithLayout(layout string, isUsed bool) func(*Handle) {
	const plain = "plain"
	p := state.Property{Name: "layout", Value: plain, Unset: plain}
	p.Accepts = func(stored string) bool { return stored == plain || stored == layout }
	if isUsed {
		p.Value = layout
	}
	return func(h *Handle) { h.meaning = append(h.meaning, p) }
}

// WithProperty adds a property to the stored description of a handle's state. Verbs use
// it for their own handles, so that a checkpoint is refused if the property has changed.
func WithProperty(property, value string) func(*Handle) {
	return func(h *Handle) {
		h.meaning = append(h.meaning, state.Property{Name: property, Value: value})
	}
}

// WithGroup puts the handle's state into a group. The states of a group are restored
// together or dropped together.
func WithGroup(group string) func(*Handle) { return func(h *Handle) { h.group = group } }

// WithVersions makes each write far ahead of the watermark start a life of its own, so that
// no record sees a value that was written a TTL or more after it.
func WithVersions() func(*Handle) { return func(h *Handle) { h.versions = true } }

// NewHandle returns a handle for values of the type that value points at.
func NewHandle(name string, value any, opts ...func(*Handle)) Handle {
	h := Handle{name: name, value: reflect.TypeOf(value).Elem()}
	for _, o := range opts {
		h.Apply(o)
	}
	return h
}

// Apply applies an option. A nil one is a mistake.
func (h *Handle) Apply(option func(*Handle)) {
	if option == nil {
		h.mistake = errors.New("an option is nil")
		return
	}
	option(h)
}

func (h *Handle) label() string { return h.name }

func (h *Handle) declaration() *Handle { return h }

// byEventTime reports whether the state expires in event time.
func (h *Handle) byEventTime() bool { return h.ttl > 0 && !h.processingTime }

// tableSpec describes one table of a handle or of the timers.
type tableSpec struct {
	name, group string
	meaning     []state.Property
	// The others are those of [state.TableSpec].
	putOnly bool
	due     func(entry, value unsafe.Pointer) state.Due
}

// valueTable describes the table that holds the handle's values. Kind is "value", "list"
// or "map".
func (h *Handle) valueTable(kind string) tableSpec {
	return tableSpec{name: h.name, group: h.group, meaning: append(kindProperty(kind), h.meaning...)}
}

// deadlineTable describes the table of the times at which entries expire. Its description
// names the clock but not the TTL, which may change: existing deadlines stay valid.
func (h *Handle) deadlineTable() tableSpec {
	return tableSpec{
		name: h.name + "/expires", group: h.group,
		meaning: append(kindProperty("deadlines"), clockProperty(h.processingTime)),
	}
}

func kindProperty(kind string) []state.Property { return []state.Property{{Name: "kind", Value: kind}} }

func clockProperty(processingTime bool) state.Property {
	if processingTime {
		return state.Property{Name: "clock", Value: "processing time"}
	}
	return state.Property{Name: "clock", Value: "event time"}
}

// check returns the mistakes in the declaration.
func (h *Handle) check() error {
	if _, err := codec.OfType(h.value); err != nil {
		return err
	}
	switch {
	case h.name == "":
		return errors.New("the name is empty: checkpoints identify state by its name")
	case strings.Contains(h.name, "/"):
		return errors.New(`the name has a "/", which is reserved for the engine`)
	}
	if err := CheckName(h.name); err != nil {
		return err
	}
	return h.mistake
}

// setOwner binds the handle to one processor.
func (h *Handle) setOwner(s *Scope) error {
	if h.owner != nil && h.owner != s {
		return fmt.Errorf("state %q: two subtasks share the handle; make it inside the "+
			"function that makes the processor", h.name)
	}
	h.owner = s
	return nil
}

var errZeroHandle = errors.New("the state handle was not created by a New function such as NewValue")

// usableIn returns an error unless the handle is bound to the processor of a scope.
func (h *Handle) usableIn(s *Scope) error {
	if h.owner != s {
		return h.unbound(s)
	}
	return nil
}

func (h *Handle) unbound(s *Scope) error {
	return fmt.Errorf("state %q is not bound to step %q: a handle must be in a field of the "+
		"processor when the function that makes it returns, and not behind an interface",
		h.name, s.step)
}

// A stateOpener is state of a processor. Bind opens its tables.
type stateOpener interface {
	bind(s *Scope, b *state.Backend) error
}

// A cell is the part of a handle such as dataflow.Value that all copies of the handle share.
type cell interface {
	stateOpener
	label() string
	declaration() *Handle
	check() error // returns the mistakes in the declaration
	byEventTime() bool
}

// CheckHandles returns the mistakes in the handles of two processors of one step, and reports whether
// they have state that expires in event time.
func CheckHandles(first, second any) (byEventTime bool, errs []error) {
	handles, errs := findHandles(first)
	others, _ := findHandles(second)
	for _, h := range handles {
		if slices.Contains(others, h) {
			errs = append(errs, fmt.Errorf("state %q: all processors share one handle; "+
				"make it inside the function that makes the processor", h.label()))
		}
	}
	return slices.ContainsFunc(handles, cell.byEventTime), errs
}

// TTLs returns the names of a processor's states with their times to live.
func TTLs(processor any) iter.Seq2[string, time.Duration] {
	return func(yield func(string, time.Duration) bool) {
		handles, _ := findHandles(processor)
		for _, h := range handles {
			if !yield(h.label(), h.declaration().ttl) {
				return
			}
		}
	}
}

// foundHandle is a handle found in a processor's fields.
type foundHandle struct {
	path string
	cell cell
}

// findHandles returns the cells of a processor's handles, sorted by name and without
// duplicates, and the mistakes in them.
func findHandles(processor any) ([]cell, []error) {
	w := handleFinder{seen: map[visited]bool{}}
	w.walk(reflect.ValueOf(processor), "")
	slices.SortStableFunc(w.found, func(a, b foundHandle) int {
		return strings.Compare(a.cell.label(), b.cell.label())
	})

	var cells []cell
	for i, f := range w.found {
		if i > 0 {
			previous := w.found[i-1]
			if previous.cell == f.cell {
				continue // two fields hold copies of one handle
			}
			if previous.cell.label() == f.cell.label() {
				w.fail(f.path, fmt.Errorf("the name %q is taken by field %s", f.cell.label(), previous.path))
			}
		}
		if err := f.cell.check(); err != nil {
			w.fail(f.path, fmt.Errorf("state %q: %w", f.cell.label(), err))
		}
		cells = append(cells, f.cell)
	}
	return cells, w.errs
}

// handleFinder searches a processor for handles. It looks only at values whose types can
// hold handles, because other goroutines may be using the rest.
type handleFinder struct {
	seen  map[visited]bool
	found []foundHandle
	errs  []error
}

type visited struct {
	at unsafe.Pointer
	t  reflect.Type
}

func (w *handleFinder) fail(path string, err error) {
	w.errs = append(w.errs, fmt.Errorf("field %s: %w", path, err))
}

func (w *handleFinder) walk(v reflect.Value, path string) {
	if !v.IsValid() || !mayHoldHandles(v.Type()) {
		return
	}
	if isHandleType(v.Type()) {
		w.addHandle(v, path)
		return
	}

	switch v.Kind() {
	case reflect.Pointer:
		if at := (visited{v.UnsafePointer(), v.Type()}); !v.IsNil() && !w.seen[at] {
			w.seen[at] = true
			w.walk(v.Elem(), path)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			w.walk(v.Field(i), strings.TrimPrefix(path+"."+v.Type().Field(i).Name, "."))
		}
	case reflect.Array, reflect.Slice:
		for i := range v.Len() {
			w.walk(v.Index(i), fmt.Sprintf("%s[%d]", path, i))
		}
	case reflect.Map:
		for it := v.MapRange(); it.Next(); {
			w.walk(it.Value(), fmt.Sprintf("%s[%v]", path, it.Key()))
		}
	}
}

// addHandle adds the cell of a handle, which is the target of the handle's field. The
// field is unexported, so reflect gives access to the cell only by its address.
func (w *handleFinder) addHandle(v reflect.Value, path string) {
	p := v.FieldByName("cell")
	if p.IsNil() {
		name, _, _ := strings.Cut(v.Type().Name(), "[") // without type arguments
		w.fail(path, fmt.Errorf("the %v is zero; create it with New%s", v.Type(), name))
		return
	}
	c := reflect.NewAt(p.Type().Elem(), p.UnsafePointer()).Interface().(cell)
	w.found = append(w.found, foundHandle{path, c})
}

// isHandleType reports whether t is a handle: a struct with a field cell that points to a cell. A user's
// struct that embeds a handle is none.
func isHandleType(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	f, ok := t.FieldByName("cell")
	return ok && len(f.Index) == 1 && f.Type.Implements(reflect.TypeFor[cell]())
}

// handleHolders caches the results of mayHoldHandles by type.
var handleHolders sync.Map

// mayHoldHandles is holdsHandles with a cache, because a processor may point to a client with hundreds of types.
func mayHoldHandles(t reflect.Type) bool {
	holds, ok := handleHolders.Load(t)
	if !ok {
		holds = holdsHandles(t, map[reflect.Type]bool{})
		handleHolders.Store(t, holds)
	}
	return holds.(bool)
}

// holdsHandles reports whether a value of type t can contain or point to a handle. Seen has
// the types that are being examined, because t may be recursive.
func holdsHandles(t reflect.Type, seen map[reflect.Type]bool) bool {
	if isHandleType(t) {
		return true
	}
	if seen[t] {
		return false
	}
	seen[t] = true

	switch t.Kind() {
	case reflect.Pointer, reflect.Array, reflect.Slice, reflect.Map:
		return holdsHandles(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if holdsHandles(f.Type, seen) {
				return true
			}
		}
	}
	return false
}

// maxName limits the length of a step's name, which is part of every key of its state.
const maxName = 120

// CheckName returns an error unless name may be that of a flow, a step or a state.
func CheckName(name string) error {
	switch {
	case name == "":
		return errors.New("the name is empty: checkpoints, " +
			"metrics and errors identify a step by its name")
	case len(name) > maxName:
		return fmt.Errorf("the name is longer than %d bytes", maxName)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' }):
		return errors.New("the name has control characters or is not UTF-8")
	}
	return nil
}
