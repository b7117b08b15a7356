// Package nearmiss explains why a type fails to implement an optional interface that it seems to be meant for. The
// compiler cannot report such a mistake, and the method is never called.
package nearmiss

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// explanations caches the results of Explain, by the pair of its arguments.
var explanations sync.Map

// Explain returns a warning with a remedy if t almost implements an interface, and otherwise "". It knows four
// mistakes: a wrong signature, a misspelled name, a missing method, and a pointer receiver where t is no pointer.
func Explain(t, optional reflect.Type) string {
	key := [2]reflect.Type{t, optional}
	text, ok := explanations.Load(key)
	if !ok {
		text = explain(t, optional)
		explanations.Store(key, text)
	}
	return text.(string)
}

// showsIntent reports whether a method suggests its interface although other methods of that are missing.
func showsIntent(name string) bool {
	return !slices.Contains([]string{"Delete", "Get", "Put", "Tables"}, name)
}

func explain(t, optional reflect.Type) string {
	if t.Implements(optional) {
		return ""
	}
	has := methodsOf(t)
	var meant, remedies []string
	for want := range optional.Methods() {
		got, ok := find(has, want)
		switch {
		case !ok || got.Type != want.Type && isUnrelated(t, got):
			remedies = append(remedies, "add the method "+declaration(want))
			continue
		case got.Name != want.Name:
			remedies = append(remedies, fmt.Sprintf("rename %s to %s", got.Name, want.Name))
		case got.Type != want.Type:
			remedies = append(remedies, "declare "+declaration(want))
		}
		meant = append(meant, got.Name)
	}

	if len(meant) < optional.NumMethod() && !slices.ContainsFunc(meant, showsIntent) {
		return ""
	}
	if len(remedies) == 0 {
		return NeverCalled(t, meant, fmt.Sprintf("it has a pointer receiver, so pass a *%v", t))
	}
	return NeverCalled(t, meant, "if it should, "+strings.Join(remedies, " and ")+"; otherwise choose another name")
}

// NeverCalled returns the warning about some methods of a type.
func NeverCalled(t reflect.Type, methods []string, remedy string) string {
	return fmt.Sprintf("the engine never calls %s of %v; %s", strings.Join(methods, ", "), t, remedy)
}

// methodsOf returns the exported methods of t and *t. Their types have no receiver.
func methodsOf(t reflect.Type) (all []reflect.Method) {
	switch t.Kind() {
	case reflect.Interface:
		return slices.Collect(t.Methods())
	case reflect.Pointer:
	default:
		t = reflect.PointerTo(t)
	}
	for m := range t.Methods() {
		m.Type = reflect.Zero(t).Method(m.Index).Type()
		all = append(all, m)
	}
	return all
}

// find returns the method that has the wanted name, or else the wanted type and almost the name.
func find(methods []reflect.Method, want reflect.Method) (found reflect.Method, ok bool) {
	for _, m := range methods {
		if m.Name == want.Name {
			return m, true
		}
		isShortened := want.Type.NumIn() > 0 && strings.HasPrefix(want.Name, m.Name)
		if m.Type == want.Type && (isShortened || isTypo(strings.ToLower(m.Name), strings.ToLower(want.Name))) {
			found = m
		}
	}
	return found, found.Name != ""
}

// isTypo reports whether two names differ by at most one letter, or by the order of two.
func isTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	if a == "" || b == "" {
		return len(a)+len(b) <= 1
	}
	isSwapped := len(a) > 1 && a[1:2]+a[:1]+a[2:] == b
	return isSwapped || a[1:] == b || a == b[1:] || a[1:] == b[1:]
}

// isUnrelated reports whether a library has chosen the name of a method, so that the user cannot change it. Such a
// method belongs to a Prometheus collector, or to an embedded type of another package, such as a client.
func isUnrelated(t reflect.Type, m reflect.Method) bool {
	signature := m.Type.String()
	if strings.Contains(signature, "prometheus.Desc") {
		return true
	}
	t = indirect(t)
	if t.Kind() != reflect.Struct || strings.Contains(signature, "operator.") {
		return false
	}
	for f := range t.Fields() {
		if !f.Anonymous || indirect(f.Type).PkgPath() == t.PkgPath() {
			continue
		}
		if promoted, ok := find(methodsOf(f.Type), m); ok && promoted.Type == m.Type {
			return true
		}
	}
	return false
}

func indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// aliases spells types as programs do.
var aliases = strings.NewReplacer("[]uint8", "[]byte", "interface {}", "any")

// declaration returns a method as an interface declares it.
func declaration(m reflect.Method) string {
	return m.Name + aliases.Replace(strings.TrimPrefix(m.Type.String(), "func"))
}
