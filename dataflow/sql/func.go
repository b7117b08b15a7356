package sql

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/sql/internal/expr"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/fault"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/gotype"
	"github.com/flyball-stream/flyball/dataflow/sql/internal/row"
)

// Func lets later queries call a Go function. It returns one value, and may also return an error, which is handled
// like a division by zero. If an argument is NULL and its type cannot be, so is the result.
//
// The result must depend only on the arguments, because f is called again when a row is retracted. Subtasks call it
// concurrently. When its results change, give it another name, so that the state which depends on them is not kept.
func Func(s *Stage, name string, f any) {
	s.try(func() {
		v, t := reflect.ValueOf(f), reflect.TypeOf(f)
		if v.Kind() != reflect.Func || v.IsNil() || t.IsVariadic() ||
			t.NumOut() != 1 && (t.NumOut() != 2 || t.Out(1) != reflect.TypeFor[error]()) {
			fault.Throw(fault.Pos{}, "function %s is a %T; want a func(A, B, ...) R or (R, error) with fixed arguments",
				name, f)
		}
		if s.catalog.Funcs[name].Call != nil || name != strings.ToLower(name) {
			fault.Throw(fault.Pos{}, "the name of function %s is taken or not in lower case; choose another", name)
		}
		converter := func(t reflect.Type) gotype.Converter {
			c, err := gotype.For(t)
			if err != nil {
				fault.Throw(fault.Pos{}, "function %s: %w; use another type", name, err)
			}
			return c
		}
		g := &goFunc{f: v, result: converter(t.Out(0))}
		declared := expr.Func{Result: g.result.Type, Call: g.call}
		for i := range t.NumIn() {
			g.args = append(g.args, converter(t.In(i)))
			declared.Args = append(declared.Args, g.args[i].Type)
		}
		s.catalog.Funcs[name] = declared
	})
}

type goFunc struct {
	f      reflect.Value
	args   []gotype.Converter
	result gotype.Converter
}

func (g *goFunc) call(args []row.Value) (row.Value, error) {
	in := make([]reflect.Value, len(args))
	for i, v := range args {
		p := reflect.New(g.f.Type().In(i))
		if err := g.args[i].Store(p.UnsafePointer(), v); err != nil && v.IsNull() {
			return v, nil
		} else if err != nil {
			return v, fmt.Errorf("argument %d: %w", i+1, err)
		}
		in[i] = p.Elem()
	}
	out := g.f.Call(in)
	if len(out) == 2 && !out[1].IsNil() {
		return row.Value{}, out[1].Interface().(error)
	}
	p := reflect.New(out[0].Type())
	p.Elem().Set(out[0])
	return g.result.Load(p.UnsafePointer())
}
