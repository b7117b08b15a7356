// Package connect has the connectors of flyball-sql. They turn the options of a table into a source or sink of the
// packages below dataflow. None reads a secret or does I/O while the graph is built.
package connect

import (
	"cmp"
	"io"
	"net/url"
	"regexp"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/secret"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

type (
	row    = connector.Row
	update = dataflow.Update[row, row]
)

// All returns the connectors for one graph, by their names.
func All(stdout io.Writer) map[string]connector.Connector {
	return map[string]connector.Connector{
		"discard": discard{}, "file": files{}, "http": webhooks{}, "kafka": topics{}, "objects": buckets{},
		"postgres": &databases{}, "print": &printer{out: stdout}, "serve": server{},
	}
}

// appendOnly is part of a connector that cannot replace rows.
type appendOnly struct{}

func (appendOnly) Upsert(_ dataflow.Table[row, row], t *connector.Table, _ ...dataflow.Option) error {
	return t.Options.Fail("connector", "'%s' cannot replace the row of a key; remove the key, and if the rows update, "+
		"set changes = 'weights' or 'debezium'", t.Options.Text("connector"))
}

// writeOnly is part of a connector without sources.
type writeOnly struct{}

func (writeOnly) Read(_ *dataflow.Graph, t *connector.Table) (connector.Source, error) {
	return connector.Source{}, t.Options.Fail("connector", "a table of '%s' cannot be read; read a view with its query",
		t.Options.Text("connector"))
}

func readOptions(t *connector.Table) []dataflow.ReadOption[row] {
	return connector.ReadOptions(t, func(r row) row { return r })
}

// sinkOptions returns the options of a sink's step and its policy, as the type O that the sink takes.
func sinkOptions[O any](t *connector.Table, opts []dataflow.Option) (all []O) {
	if t.Drops {
		all = append(all, any(dataflow.OnRefused(dataflow.Drop)).(O))
	}
	for _, o := range opts {
		all = append(all, any(o).(O))
	}
	return all
}

// secretOf returns an option that is the place of a secret.
func secretOf(o *connector.Options, name string) (ref secret.Ref) {
	if ref.UnmarshalText([]byte(o.Text(name))) != nil {
		o.Fail(name, "the script is stored and shown, so it cannot have a secret; write 'env:NAME' or '@FILE'")
	}
	return ref
}

var (
	// userInfo matches an address with a password, even if that lacks its escapes, and one of the web with any user.
	userInfo = regexp.MustCompile(`(?is)^\s*([\w:+]+://[^/:]*:.*@|[^/:]*:([^/].*)?@|https?://[^/]*@)`)
	// secretParameter matches the usual names of secrets in a query, or among keywords.
	secretParameter = regexp.MustCompile(
		`(?i)(^|[\s?&;'])([\w-]*(password|secret|token|signature|api[_-]?key)|pwd|key|sig)\s*=`)
)

func hasSecret(address string) bool {
	plain, _ := url.PathUnescape(address)
	return userInfo.MatchString(address) || secretParameter.MatchString(cmp.Or(plain, address))
}

// urlOf returns the option url, which may be the place of a URL with a secret.
func urlOf(o *connector.Options, example string) string {
	text := o.Required("url", example)
	if new(secret.Ref).UnmarshalText([]byte(text)) != nil && hasSecret(text) {
		o.Fail("url", "it has a secret, and the script is stored and shown; give the URL as 'env:NAME' or '@FILE'")
		return ""
	}
	return text
}

// addressOf returns an option with one or more addresses, whose credentials have options of their own.
func addressOf(o *connector.Options, name, credentials string) string {
	switch text := o.Text(name); {
	case strings.HasPrefix(text, "env:") || strings.HasPrefix(text, "@"):
		o.Fail(name, "only secrets are read from 'env:NAME' or '@FILE'; write the address itself")
	case strings.Contains(text, "@") || hasSecret(text):
		o.Fail(name, "it has credentials, and the script is stored and shown; use the options %s", credentials)
	default:
		return text
	}
	return ""
}

func listOf(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

// keyFileOf returns the option tls_key.
func keyFileOf(o *connector.Options) string {
	if strings.Contains(o.Text("tls_key"), "-----") {
		o.Fail("tls_key", "the script is stored and shown, so it cannot have a key; write the path of its file")
	}
	return o.Text("tls_key")
}
