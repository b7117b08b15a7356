package command

import (
	"fmt"
	"os"
	"reflect"

	"github.com/flyball-stream/flyball/dataflow"
)

// paramsFrom returns a pointer to a copy of a flow's parameters, which it has checked by their tags. It also returns
// [Embedded.Unset].
func paramsFrom(f *dataflow.Flow, params any) (ptr any, unset []string, err error) {
	ptr = f.Params()
	v := reflect.ValueOf(ptr).Elem()
	switch {
	case params == nil:
		return ptr, nil, SetDefaults(ptr)
	case reflect.TypeOf(params) != v.Type():
		return nil, nil, fmt.Errorf("its parameters have the type %v, not %T", v.Type(), params)
	}
	v.Set(reflect.ValueOf(params))
	err = withDefaults(v, func(p *param, def reflect.Value) error {
		switch {
		case p.value.IsZero() && def.IsZero(): // like a flag that is not set
		case !p.allows(p.String(), p.Get()):
			return fmt.Errorf("parameter %s is %q: want %s; cluster.SetDefaults sets zero fields to their defaults",
				p.field, p, p.want)
		case p.value.IsZero():
			unset = append(unset, p.field)
		}
		return nil
	})
	return ptr, unset, err
}

// SetDefaults sets the zero fields of the parameters that ptr points to, to the defaults of their flags.
func SetDefaults(ptr any) error {
	v := reflect.ValueOf(ptr)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return fmt.Errorf("set defaults: want a pointer to a struct of parameters, not %T", ptr)
	}
	return withDefaults(v.Elem(), func(p *param, def reflect.Value) error {
		if p.value.IsZero() {
			p.value.Set(def)
		}
		return nil
	})
}

// withDefaults calls visit for each field of v that can be a flag, with the default of that flag.
func withDefaults(v reflect.Value, visit func(p *param, def reflect.Value) error) error {
	defaults, err := possibleFlags(reflect.New(v.Type()).Elem(), "", true)
	if err != nil {
		return err
	}
	fields, _ := possibleFlags(v, "", false) // only defaults can be wrong
	for i, p := range fields {
		if err := visit(p, defaults[i].value); err != nil {
			return err
		}
	}
	return nil
}

// possibleFlags returns the fields of v that can be flags, without names. Unlike fieldsOf it passes over other fields,
// such as the clients that a service gives its flow, and changes values only if setsDefaults is true.
func possibleFlags(v reflect.Value, path string, setsDefaults bool) (list []*param, err error) {
	if v.Kind() != reflect.Struct {
		return nil, nil
	}
	for f, value := range v.Fields() {
		if !f.IsExported() || f.Tag.Get("flag") == "-" {
			continue
		}
		p := &param{field: path + f.Name, want: f.Tag.Get("want"), kind: kindOf(f.Type), value: value}
		found := []*param{p}
		if p.kind.name == "" {
			found, err = possibleFlags(value, p.field+".", setsDefaults)
		} else if setsDefaults {
			err = p.init(f)
		}
		if err != nil {
			return nil, err
		}
		list = append(list, found...)
	}
	if d, ok := v.Addr().Interface().(envDefaulter); ok && setsDefaults {
		d.DefaultsFromEnv(os.Getenv)
	}
	return list, nil
}
