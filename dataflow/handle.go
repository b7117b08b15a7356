package dataflow

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A StateOption adjusts the state of one handle.
type StateOption func(*handle)

// TTL gives state a time to live: a key's state, or an entry of a [MapState], expires d of
// event time after the greatest event time at which it was written. The state is removed
// when the watermark reaches the time of expiry. A late record counts as a record at the
// watermark.
//
// Expiry does not depend on how far one split or input is read ahead of another. A record
// does not see state that has expired at its own event time, nor state that was first
// written d or more after that time. If it writes, it starts a new value, list or entry,
// and the others remain for the records of their times. So a key may hold one for each d
// of event time between the watermark and its latest record.
//
// If state was stored before it had a TTL, it starts to expire with its next write.
// Removing a TTL from a handle requires a restore that allows state to be dropped, and
// drops the state that records ahead of the watermark have started.
func TTL(d time.Duration) StateOption { return withTTL(d, false) }

// ProcessingTTL is like [TTL], in processing time.
func ProcessingTTL(d time.Duration) StateOption { return withTTL(d, true) }

// withTTL makes state expire d after a write, in event time or in processing time.
func withTTL(d time.Duration, processingTime bool) func(*handle) {
	return func(h *handle) {
		if d <= 0 {
			h.mistake = fmt.Errorf("the time to live is %v; it must be positive", d)
		}
		h.ttl, h.processingTime = d, processingTime
	}
}

// withLayout says whether a handle's entries may have a layout that a release has added, so that
// earlier releases refuse them instead of misreading them. This one reads both layouts.
func withLayout(layout string, isUsed bool) func(*handle) {
	const plain = "plain"
	p := state.Property{Name: "layout", Value: plain, Unset: plain}
	p.Accepts = func(stored string) bool { return stored == plain || stored == layout }
	if isUsed {
		p.Value = layout
	}
	return func(h *handle) { h.meaning = append(h.meaning, p) }
}

// withProperty adds a property to the stored description of a handle's state. Verbs use
// it for their own handles, so that a checkpoint is refused if the property has changed.
func withProperty(property, value string) func(*handle) {
	return func(h *handle) {
		h.meaning = append(h.meaning, state.Property{Name: property, Value: value})
	}
}

// withGroup puts the handle's state into a group. The states of a group are restored
// together or dropped together.
func withGroup(group string) func(*handle) { return func(h *handle) { h.group = group } }

// withVersions makes each write far ahead of the watermark start a life of its own, so that
// no record sees a value that was written a TTL or more after it.
func withVersions() func(*handle) { return func(h *handle) { h.versions = true } }

// handle is the common part of the cells of all kinds of state: the author's declaration,
// and the processor that the state belongs to.
type handle struct {
	name           string
	value          reflect.Type     // of the values, or of the elements of a list
	ttl            time.Duration    // 0: state does not expire
	processingTime bool             // the TTL is in processing time
	versions       bool             // see withVersions
	meaning        []state.Property // see withProperty
	group          string           // see withGroup; empty: the handle has no group
	mistake        error            // of an option
	owner          *scope           // scope of the processor that the handle is bound to
}

// declare returns the declaration of a handle for values of the type that value points at.
func declare(name string, value any, opts []StateOption) handle {
	h := newHandle(name, value)
	for _, o := range opts {
		h.apply(o)
	}
	return h
}

// newHandle returns a handle for values of the type that value points at.
func newHandle(name string, value any, opts ...func(*handle)) handle {
	h := handle{name: name, value: reflect.TypeOf(value).Elem()}
	for _, o := range opts {
		h.apply(o)
	}
	return h
}

// apply applies an option. A nil one is a mistake.
func (h *handle) apply(option func(*handle)) {
	if option == nil {
		h.mistake = errors.New("an option is nil")
		return
	}
	option(h)
}

func (h *handle) label() string { return h.name }

// byEventTime reports whether the state expires in event time.
func (h *handle) byEventTime() bool { return h.ttl > 0 && !h.processingTime }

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
func (h *handle) valueTable(kind string) tableSpec {
	return tableSpec{name: h.name, group: h.group, meaning: append(kindProperty(kind), h.meaning...)}
}

// deadlineTable describes the table of the times at which entries expire. Its description
// names the clock but not the TTL, which may change: existing deadlines stay valid.
func (h *handle) deadlineTable() tableSpec {
	return tableSpec{
		name: h.name + "/expires", group: h.group,
		meaning: append(kindProperty("deadlines"), clockProperty(h.processingTime)),
	}
}

// laterTable describes the table of [laterLives].
func (h *handle) laterTable() tableSpec {
	t := h.valueTable("later lives")
	t.name += "/later"
	return t
}

func kindProperty(kind string) []state.Property { return []state.Property{{Name: "kind", Value: kind}} }

func clockProperty(processingTime bool) state.Property {
	if processingTime {
		return state.Property{Name: "clock", Value: "processing time"}
	}
	return state.Property{Name: "clock", Value: "event time"}
}

// check returns the mistakes in the declaration.
func (h *handle) check() error {
	if _, err := codec.OfType(h.value); err != nil {
		return err
	}
	switch {
	case h.name == "":
		return errors.New("the name is empty: checkpoints identify state by its name")
	case strings.Contains(h.name, "/"):
		return errors.New(`the name has a "/", which is reserved for the engine`)
	}
	if err := checkName(h.name); err != nil {
		return err
	}
	return h.mistake
}

// setOwner binds the handle to one processor.
func (h *handle) setOwner(s *scope) error {
	if h.owner != nil && h.owner != s {
		return fmt.Errorf("state %q: two subtasks share the handle; make it inside the "+
			"function that makes the processor", h.name)
	}
	h.owner = s
	return nil
}

var errZeroHandle = errors.New("the state handle was not created by a New function such as NewValue")

// usableIn returns an error unless the handle is bound to the processor of a scope.
func (h *handle) usableIn(s *scope) error {
	if h.owner != s {
		return h.unbound(s)
	}
	return nil
}

func (h *handle) unbound(s *scope) error {
	return fmt.Errorf("state %q is not bound to step %q: a handle must be in a field of the "+
		"processor when the function that makes it returns, and not behind an interface",
		h.name, s.step)
}

// A stateOpener is state of a processor. Bind opens its tables.
type stateOpener interface {
	bind(s *scope, b *state.Backend) error
}

// A cell is the part of a handle such as dataflow.Value that all copies of the handle share.
type cell interface {
	stateOpener
	label() string
	check() error // returns the mistakes in the declaration
	byEventTime() bool
}

// checkHandles returns the mistakes in the handles of two processors of one step, and reports whether
// they have state that expires in event time.
func checkHandles(first, second any) (byEventTime bool, errs []error) {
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
	if !v.IsValid() || !holdsHandles(v.Type(), map[reflect.Type]bool{}) {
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
		w.fail(path, fmt.Errorf("the %v is zero; create it with New%s", v.Type(), bareName(v.Type())))
		return
	}
	c := reflect.NewAt(p.Type().Elem(), p.UnsafePointer()).Interface().(cell)
	w.found = append(w.found, foundHandle{path, c})
}

// bareName returns the name of a generic type without its type arguments.
func bareName(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[")
	return name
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
