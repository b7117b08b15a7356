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

// hiddenHooks returns warnings about a wrapper without Unwrap, the last of the layers. If it embeds an interface, it
// gets only that interface's methods, and hides the hooks of the wrapped value.
func (r Role) hiddenHooks(layers []any) (warnings []string) {
	wrapper := reflect.Indirect(reflect.ValueOf(layers[len(layers)-1]))
	if wrapper.Kind() != reflect.Struct {
		return nil
	}
	for field, value := range wrapper.Fields() {
		if !field.Anonymous || !field.IsExported() || value.Kind() != reflect.Interface {
			continue
		}
		if t, methods := r.missingHooks(layers, layersOf(value.Interface())); t != nil {
			remedy := fmt.Sprintf("give its wrapper %v a method Unwrap() any that returns the field %s",
				wrapper.Type(), field.Name)
			warnings = append(warnings, nearmiss.NeverCalled(t, methods, remedy))
		}
	}
	return warnings
}

// Misplaced returns a warning if a part lacks hooks of its role that another part of the same connector has, such as
// a method Committed on the reader instead of the source.
func (r Role) Misplaced(part, other any) (warnings []string) {
	t, methods := r.missingHooks(layersOf(part), layersOf(other))
	if t == nil {
		return nil
	}
	return []string{nearmiss.NeverCalled(t, methods, fmt.Sprintf("such a method belongs on the %v", r))}
}

// missingHooks returns the methods of the role's hooks that only the other layers implement, and the type of one such
// layer. The type is nil if there are none.
func (r Role) missingHooks(layers, others []any) (holder reflect.Type, methods []string) {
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

// implementer returns the type of the first layer that implements the hook, or nil.
func (h hook) implementer(layers []any) reflect.Type {
	for _, layer := range layers {
		if t := reflect.TypeOf(layer); t.Implements(h.Type) {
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
