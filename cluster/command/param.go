package command

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/cluster/internal/redact"
	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A param is a struct field that is a flag. It implements [cli.Value].
type param struct {
	name  string   // in kebab case
	old   []string // earlier names, which still work
	field string   // path of the field, for errors
	help  string
	kind  kind
	want  string // allowed values, such as "text or json" or "more than 0"; "" for all
	text  string // the default as text; "" if it is the zero value
	value reflect.Value
	set   bool     // by the command line
	given []string // values that were set; nil for the default

	gotSecret bool // it has refused a secret in place of a reference; no message may repeat that value
	ofFlow    bool // a parameter of a flow, not a flag of Flyball
}

// hidden is the help text of a flag that works but is not in help texts.
const hidden = "-"

// names returns the flag's name and its earlier names.
func (p *param) names() []string { return append([]string{p.name}, p.old...) }

// paramsOf returns a param for each exported field of the struct that ptr points to. Names of fields in a nested struct
// start with the name of the outer field. The default of a field is the value of its tag or, without a tag, the current
// value.
func paramsOf(ptr any) ([]*param, error) {
	v := reflect.ValueOf(ptr).Elem()
	if v.Kind() != reflect.Struct {
		return nil, fmt.Errorf("parameters must be a struct, not %v", v.Type())
	}
	return fieldsOf(v, []string{""}, "")
}

// paramsIn is paramsOf for the structs of this package, where it cannot fail.
func paramsIn(ptr any) []*param {
	list, _ := paramsOf(ptr)
	return list
}

// fieldsOf returns the params of a struct. Their names start with the first prefix, and their earlier names with any of
// the prefixes. Path is the path of the struct, for errors.
func fieldsOf(v reflect.Value, prefixes []string, path string) (list []*param, err error) {
	for f, value := range v.Fields() {
		flag := f.Tag.Get("flag")
		if !f.IsExported() || flag == "-" {
			continue
		}
		ownNames := append([]string{cmp.Or(flag, kebab(f.Name))}, splitList(f.Tag.Get("alias"))...)
		names := combine(prefixes, ownNames)
		p := &param{
			name: names[0], old: names[1:], field: path + f.Name,
			want: f.Tag.Get("want"), kind: kindOf(f.Type), value: value,
		}
		p.help = cmp.Or(f.Tag.Get("help"), p.want)

		if p.kind.name == "" && f.Type.Kind() == reflect.Struct {
			inner := combine(names, []string{"-"})
			if f.Anonymous && flag == "" {
				inner = prefixes
			}
			nested, err := fieldsOf(value, inner, p.field+".")
			if err != nil {
				return nil, err
			}
			list = append(list, nested...)
			continue
		}
		if err := p.init(f); err != nil {
			return nil, err
		}
		list = append(list, p)
	}

	if d, ok := v.Addr().Interface().(envDefaulter); ok {
		d.DefaultsFromEnv(os.Getenv)
	}
	for _, p := range list {
		p.text = ""
		if !p.value.IsZero() || p.kind.name == "value" {
			p.text = p.String()
		}
	}
	return list, nil
}

// An envDefaulter is a struct of parameters whose defaults come from the environment. They replace those of its tags.
type envDefaulter interface {
	DefaultsFromEnv(getenv func(string) string)
}

// combine returns each name with each prefix.
func combine(prefixes, names []string) (list []string) {
	for _, prefix := range prefixes {
		for _, name := range names {
			list = append(list, prefix+name)
		}
	}
	return list
}

// splitList splits a list at its commas and drops empty elements.
func splitList(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}

// init checks the field's type and applies the default of its tag.
func (p *param) init(f reflect.StructField) error {
	if p.kind.name == "" {
		return fmt.Errorf("field %s: a %v cannot be a flag; use a string, number, bool, "+
			"time.Duration, time.Time, []string or an encoding.TextUnmarshaler, "+
			"or exclude it with the tag `flag:\"-\"`", p.field, f.Type)
	}
	if text, ok := f.Tag.Lookup("default"); ok {
		if err := p.Set(text); err != nil {
			return fmt.Errorf("field %s: the default %q: %w", p.field, text, err)
		}
	}
	p.set, p.given = false, nil
	return nil
}

var (
	wordStart  = regexp.MustCompile(`(\P{Lu})(\p{Lu})`)
	acronymEnd = regexp.MustCompile(`(\p{Lu})(\p{Lu}\p{Ll})`)
)

// kebab converts a Go name to lower case with a dash between words: "HTTPAddr" becomes "http-addr".
func kebab(name string) string {
	return strings.ToLower(acronymEnd.ReplaceAllString(wordStart.ReplaceAllString(name, "$1-$2"), "$1-$2"))
}

// A kind describes the values of a flag.
type kind struct {
	name  string // placeholder for the value in help texts, such as "duration"; "" if the type cannot be a flag
	want  string // what the text must be; "" if the error of parse says it
	parse func(text string) (any, error)
}

func kindOf(t reflect.Type) kind {
	switch zero := reflect.Zero(t); {
	case t == reflect.TypeFor[time.Duration]():
		return kind{"duration", "a duration such as 10s or 1h30m",
			func(text string) (any, error) { return time.ParseDuration(text) }}
	case t == reflect.TypeFor[time.Time]():
		return kind{"time", "a time such as 2006-01-02 or 2006-01-02T15:04:05Z", parseTime}
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return kind{"value", "", func(text string) (any, error) {
			v := reflect.New(t)
			err := v.Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(text))
			return v.Elem().Interface(), err
		}}
	case t.Kind() == reflect.String:
		return kind{"string", "", func(text string) (any, error) { return text, nil }}
	case t.ConvertibleTo(reflect.TypeFor[[]string]()):
		return kind{"strings", "", func(text string) (any, error) { return splitList(text), nil }}
	case t.Kind() == reflect.Bool:
		return kind{"bool", "true or false", func(text string) (any, error) { return strconv.ParseBool(text) }}
	case zero.CanFloat():
		return kind{"number", "a number", func(text string) (any, error) { return strconv.ParseFloat(text, t.Bits()) }}
	case zero.CanInt():
		return kind{"int", "a whole number",
			func(text string) (any, error) { return strconv.ParseInt(text, 0, t.Bits()) }}
	case zero.CanUint():
		return kind{"int", "a whole number, 0 or more",
			func(text string) (any, error) { return strconv.ParseUint(text, 0, t.Bits()) }}
	}
	return kind{}
}

// Set parses text and stores the value in the field. For a list, the first call replaces the default, and later calls
// append to it.
func (p *param) Set(text string) error {
	v, err := p.kind.parse(text)
	p.gotSecret = errors.Is(err, secret.ErrNoReference)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return errors.New("the number is out of range")
	case err != nil && p.kind.want != "":
		return fmt.Errorf("want %s", p.kind.want)
	case err != nil:
		return err
	case !p.allows(text, v):
		return fmt.Errorf("want %s", p.want)
	}

	value := reflect.ValueOf(v).Convert(p.value.Type())
	if p.set && p.kind.name == "strings" {
		value = reflect.AppendSlice(p.value, value)
	} else {
		p.given = nil
	}
	p.value.Set(value)
	p.set, p.given = true, append(p.given, text)
	return nil
}

// allows reports whether a value is one of those in want. Text is the value as the user wrote it.
func (p *param) allows(text string, v any) bool {
	if p.want == "" {
		return true
	}
	negative, zero := strings.HasPrefix(text, "-"), reflect.ValueOf(v).IsZero()
	switch p.want {
	case "more than 0":
		return !negative && !zero
	case "0 or more":
		return !negative || zero
	}
	allowed := strings.Split(strings.Replace(p.want, " or ", ", ", 1), ", ")
	return slices.Contains(allowed, text)
}

// parseTime parses a time. Without a zone it is in UTC.
func parseTime(text string) (any, error) {
	var t time.Time
	var err error
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", time.DateTime, time.DateOnly} {
		if t, err = time.Parse(layout, text); err == nil {
			break
		}
	}
	return t, err
}

// String formats the value as the user would write it. It returns "" for the zero time. The library also calls it on a
// nil or zero param.
func (p *param) String() string {
	if p == nil || !p.value.IsValid() || p.kind.name == "time" && p.value.IsZero() {
		return ""
	}
	switch v := p.value.Addr().Interface().(type) {
	case *time.Duration:
		return report.ExactDuration(*v)
	case encoding.TextMarshaler:
		text, _ := v.MarshalText() // a value without a text is shown as ""
		return string(text)
	}
	if p.kind.name == "strings" {
		return strings.Join(p.value.Convert(reflect.TypeFor[[]string]()).Interface().([]string), ",")
	}
	return fmt.Sprint(p.value.Interface())
}

// Get returns the value.
func (p *param) Get() any { return p.value.Interface() }

// IsBoolFlag reports whether the flag may stand without a value.
func (p *param) IsBoolFlag() bool { return p.kind.name == "bool" }

// flowParams returns a new parameter struct of a flow and its flags. It returns an error if a flag has a reserved name,
// or if two flags have the same name.
func flowParams(f *dataflow.Flow) (any, []*param, error) {
	ptr := f.Params()
	params, err := paramsOf(ptr)
	if err != nil {
		return nil, nil, fmt.Errorf("flow %q: %w", f.Name(), err)
	}

	fields := map[string]string{} // by name of the flag
	for _, p := range params {
		p.ofFlow = true
		for _, name := range p.names() {
			if slices.Contains(runNames, name) || strings.HasPrefix(name, reserved) && !isScript(ptr) {
				return nil, nil, fmt.Errorf("flow %q: field %s: the flag -%s is taken by Flyball; "+
					"give it another name with the tag `flag:\"…\"`", f.Name(), p.field, name)
			}
			if other, taken := fields[name]; taken {
				return nil, nil, fmt.Errorf("flow %q: fields %s and %s both make the flag -%s",
					f.Name(), other, p.field, name)
			}
			fields[name] = p.field
		}
	}
	return ptr, params, nil
}

// selectParams returns the params with the given names.
func selectParams(params []*param, names ...string) []*param {
	return slices.DeleteFunc(slices.Clone(params), func(p *param) bool { return !slices.Contains(names, p.name) })
}

// flags returns flags for params, with a heading for the help text. The library needs separate flags for each command;
// flags of the same params share their values.
func flags(params []*param, heading string) []cli.Flag { return flagsYielding(nil, params, heading) }

// flagsYielding is flags for a command that also has the parameters of a flow. A flag of Flyball whose name a parameter
// has is available only with the reserved prefix.
func flagsYielding(parameters, params []*param, heading string) []cli.Flag {
	list := make([]cli.Flag, len(params))
	for i, p := range params {
		names := p.names()
		if !p.ofFlow && !slices.Contains(runNames, p.name) {
			names = append(names, reserved+p.name)
		}
		taken := func(q *param) bool { return slices.Contains(q.names(), p.name) }
		if !p.ofFlow && slices.ContainsFunc(parameters, taken) {
			names = []string{reserved + p.name}
		}

		f := &cli.GenericFlag{
			Name: names[0], Aliases: names[1:], Usage: p.help, Value: p, Local: true, Category: heading,
			Hidden: p.help == hidden,
		}
		f.SetStringer(func(cli.Flag) string { return p.usage(names[0]) })
		list[i] = f
	}
	return list
}

// usage returns the flag's line of a help text, under the given name.
func (p *param) usage(name string) string {
	s := "-" + name
	if p.kind.name != "bool" {
		s += " " + p.kind.name
	}
	s += "\t" + p.help
	if p.text != "" {
		s += fmt.Sprintf(" (default %s)", redact.Argument(p.text))
	}
	return s
}
