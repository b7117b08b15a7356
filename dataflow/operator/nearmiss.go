package operator

import (
	"context"
	"fmt"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow/internal/nearmiss"
)

// NearMisses returns a warning for each optional interface of the role that a part of a connector almost implements.
// Like [As], it follows Unwrap.
func (r Role) NearMisses(part any) (warnings []string) {
	layers := layersOf(part)
	for _, layer := range layers {
		for _, h := range hooks {
			if h.roles&r == 0 {
				continue
			}
			if w := nearmiss.Explain(reflect.TypeOf(layer), h.Type); w != "" {
				warnings = append(warnings, w)
			}
		}
	}
	if len(layers) > 0 {
		warnings = append(warnings, r.hiddenHooks(layers)...)
	}
	return warnings
}

// Start logs the near misses of a part that the engine does not see itself, and starts the part if it is a [Starter].
func (r Role) Start(ctx context.Context, site Site, part any) error {
	if site.Log != nil {
		for _, w := range r.NearMisses(part) {
			site.Log.Warn(w)
		}
	}
	if s, ok := As[Starter](part); ok {
		return s.Start(ctx, site)
	}
	return nil
}

// hiddenHooks returns warnings if the last of the layers is a wrapper without Unwrap. It hides the hooks of all that it
// wraps. A wrapper whose Unwrap returns nil does so on purpose.
func (r Role) hiddenHooks(layers []any) (warnings []string) {
	last := layers[len(layers)-1]
	if _, ok := last.(unwrapper); ok {
		return nil
	}
	wrapper := reflect.Indirect(reflect.ValueOf(last))
	for _, field := range nearmiss.Wrapped(wrapper) {
		if t, methods := r.missingHooks(typesOf(layers), typesWithin(field.Value, maxWrappers)); t != nil {
			remedy := fmt.Sprintf("give its wrapper %v a method Unwrap() any that returns the field %s",
				wrapper.Type(), field.Name)
			warnings = append(warnings, nearmiss.NeverCalled(t, methods, remedy))
		}
	}
	return warnings
}

// maxWrappers ends the search in a value that wraps itself.
const maxWrappers = 8

// typesWithin returns the types of a value and of all that it wraps, with or without Unwrap.
func typesWithin(v reflect.Value, depth int) []reflect.Type {
	if !v.IsValid() || depth == 0 {
		return nil
	}
	types := []reflect.Type{v.Type()}
	if v.CanInterface() {
		if u, ok := v.Interface().(unwrapper); ok {
			return append(types, typesWithin(reflect.ValueOf(u.Unwrap()), depth-1)...)
		}
	}
	for _, field := range nearmiss.Wrapped(v) {
		types = append(types, typesWithin(field.Value, depth-1)...)
	}
	return types
}

// Misplaced returns a warning if a part lacks hooks of its role that another part of the same connector has, such as
// a method Committed on the reader instead of the source.
func (r Role) Misplaced(part, other any) (warnings []string) {
	t, methods := r.missingHooks(typesOf(layersOf(part)), typesOf(layersOf(other)))
	if t == nil {
		return nil
	}
	return []string{nearmiss.NeverCalled(t, methods, fmt.Sprintf("such a method belongs on the %v", r))}
}

// missingHooks returns the methods of the role's hooks that only the other layers implement, and the type of one such
// layer. The type is nil if there are none.
func (r Role) missingHooks(layers, others []reflect.Type) (holder reflect.Type, methods []string) {
	for _, h := range hooks {
		if h.roles&r == 0 || h.roles == everyRole || h.implementer(layers) != nil {
			continue
		}
		if t := h.implementer(others); t != nil {
			holder = t
			for m := range h.Methods() {
				methods = append(methods, m.Name)
			}
		}
	}
	return holder, methods
}

// implementer returns the first layer that implements the hook, or nil.
func (h hook) implementer(layers []reflect.Type) reflect.Type {
	for _, t := range layers {
		if t.Implements(h.Type) {
			return t
		}
	}
	return nil
}

// layersOf returns a value and all that it wraps, from the outside in.
func layersOf(part any) (layers []any) {
	for part != nil {
		layers = append(layers, part)
		u, ok := part.(unwrapper)
		if !ok {
			break
		}
		part = u.Unwrap()
	}
	return layers
}

func typesOf(layers []any) (types []reflect.Type) {
	for _, layer := range layers {
		types = append(types, reflect.TypeOf(layer))
	}
	return types
}
