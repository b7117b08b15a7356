package connect

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// connectionOf returns a struct that defines flags, such as kafka.Cluster, with the table's option for each field. A
// field without an option stays zero: scripts do not get the defaults of flags, which point to localhost.
func connectionOf[T any](o *connector.Options) (connection T) {
	v := reflect.ValueOf(&connection).Elem()
	for f, value := range v.Fields() {
		if name := optionOf(v.Type().String(), f.Name); f.IsExported() && name != "" {
			setField(o, name, value.Addr().Interface())
		}
	}
	return connection
}

var (
	// fieldNames has the exceptions to the rule of optionOf.
	fieldNames = map[string]string{
		"registry.Server.URL":           "registry",
		"http.Listener.RefuseReusedIDs": "refuse_reused_ids",
		"nats.Server.NKey":              "nkey",
		"http.Listener.Headers":         "", // a row has only the body
	}
	tlsNames = map[string]string{"CA": "tls_ca", "Cert": "tls_cert", "Key": "tls_key"}
	// wordEnd matches the place between two words of a Go name, with the letters around it.
	wordEnd = regexp.MustCompile(`([a-z])([A-Z])|([A-Z])([A-Z][a-z])`)
)

// optionOf returns the option for a field of a type, such as token_url for TokenURL, or "" if it has none.
func optionOf(typeName, field string) string {
	if name, ok := fieldNames[typeName+"."+field]; ok {
		return name
	}
	name := strings.ToLower(wordEnd.ReplaceAllString(field, "$1${3}_$2$4"))
	if typeName == "registry.Server" { // it shares its table with a kafka.Cluster
		return "registry_" + name
	}
	return cmp.Or(tlsNames[field], name)
}

func setField(o *connector.Options, name string, field any) {
	switch p := field.(type) {
	case *secret.Ref:
		*p = o.Secret(name)
	case *string:
		*p = fieldText(o, name)
	case *[]string:
		*p = listOf(fieldText(o, name))
	case *bool:
		*p = o.Bool(name, false)
	case *time.Duration:
		*p, _ = o.Duration(name)
	case *int:
		*p = o.Count(name)
	case *int64:
		*p = int64(o.Count(name))
	case *uint64:
		var err error
		if *p, err = strconv.ParseUint(cmp.Or(o.Text(name), "0"), 10, 64); err != nil {
			o.Fail(name, "want an integer that is not negative")
		}
	default:
		panic(fmt.Sprintf("option %s: a script cannot set a %T", name, field))
	}
}

var (
	choices = map[string][]string{
		"mechanism":  {"plain", "scram-sha-256", "scram-sha-512", "oauthbearer"},
		"addressing": {"path", "virtual"},
	}
	// verbatim has the options that may begin like the place of a secret. A url is then read from there. For the
	// others, releases have accepted any text.
	verbatim = []string{
		"url", "tls_ca", "tls_cert", "tls_key", "registry_ca", "scopes", "transaction_prefix", "region", "id_header",
	}
)

func fieldText(o *connector.Options, name string) string {
	switch {
	case choices[name] != nil:
		return o.OneOf(name, choices[name]...)
	case slices.Contains(verbatim, name):
		return o.Text(name)
	}
	return literal(o, name)
}

// appendEnabled appends the Go option for each boolean option of the table that is true.
func appendEnabled[O any](opts []O, o *connector.Options, byName map[string]O) []O {
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		if o.Bool(name, false) {
			opts = append(opts, byName[name])
		}
	}
	return opts
}
