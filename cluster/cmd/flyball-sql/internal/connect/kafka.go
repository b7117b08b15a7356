package connect

import (
	"cmp"
	"context"

	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/registry"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

// topics is the connector 'kafka'.
type topics struct{}

// A topic has the options that sources and sinks share. It is a [kafka.Converter] that changes no record, so that the
// step starts and checks its parts.
type topic struct {
	kafka.Topic
	table    *connector.Table
	format   string
	encoding string // of values: "json" or "avro"
	registry registry.Server
	parts    []any
}

var _ interface {
	operator.Checker
	operator.Starter
} = (*topic)(nil)

func topicOf(t *connector.Table) *topic {
	o := t.Options
	o.Required("brokers", "localhost:9092")
	cluster := kafka.Cluster{
		Brokers: listOf(literal(o, "brokers")),
		User:    literal(o, "user"), Password: o.Secret("password"),
		Mechanism: o.OneOf("mechanism", "plain", "scram-sha-256", "scram-sha-512", "oauthbearer"),
		TokenURL:  literal(o, "token_url"), Scopes: listOf(o.Text("scopes")),
		TLS: o.Bool("tls", false), CA: o.Text("tls_ca"), Cert: o.Text("tls_cert"), Key: o.Text("tls_key"),
		ClientID: literal(o, "client_id"), TransactionPrefix: o.Text("transaction_prefix"),
	}
	k := &topic{
		Topic: cluster.Topic(cmp.Or(o.Text("topic"), t.Name)), table: t,
		format: o.OneOf("format", "json", "avro", "debezium"), encoding: "json",
		registry: registry.Server{
			URL:  listOf(literal(o, "registry")),
			User: literal(o, "registry_user"), Password: o.Secret("registry_password"), CA: o.Text("registry_ca"),
			ReadOnly: o.Bool("registry_read_only", false),
		},
	}
	if k.format == "avro" || k.format != "json" && len(k.registry.URL) > 0 {
		k.encoding = "avro"
	}
	return k
}

func (k *topic) keyEncoding() string {
	return cmp.Or(k.table.Options.OneOf("key_format", "json", "avro", "text"), k.encoding)
}

// subject returns the subject of the topic's "key" or "value".
func (k *topic) subject(part string) registry.Subject {
	k.table.Options.Required("registry", "http://localhost:8081")
	return k.registry.Subject(k.Name + "-" + part)
}

func (k *topic) Convert(*kafka.Record) error { return nil }

func (k *topic) Start(ctx context.Context, site operator.Site) (err error) {
	for _, part := range k.parts {
		if s, ok := operator.As[operator.Starter](part); ok && err == nil {
			err = s.Start(ctx, site)
		}
	}
	return err
}

func (k *topic) Check(ctx context.Context, trial operator.Trial) (err error) {
	for _, part := range k.parts {
		if c, ok := operator.As[operator.Checker](part); ok && err == nil {
			err = c.Check(ctx, trial)
		}
	}
	return err
}
