// Package registry has a concurrent map without generic code. Users' tests reach the engine's types through
// actors.Config, so each of them would compile a [sync.Map] in those types again.
package registry

import "sync"

// A Registry keeps the first value of each name. The zero value is empty.
type Registry struct {
	mu     sync.Mutex
	values map[string]any
}

// LoadOrStore is like [sync.Map.LoadOrStore].
func (r *Registry) LoadOrStore(name string, value any) (actual any, loaded bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if first, ok := r.values[name]; ok {
		return first, true
	}
	if r.values == nil {
		r.values = map[string]any{}
	}
	r.values[name] = value
	return value, false
}
