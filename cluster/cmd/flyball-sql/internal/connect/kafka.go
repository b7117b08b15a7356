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
	encoding string // of values: "json", "avro", "protobuf" or "raw"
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
	k := &topic{
		Topic: connectionOf[kafka.Cluster](o).Topic(cmp.Or(o.Text("topic"), t.Name)), table: t,
		format: o.OneOf("format", "json", "avro", "protobuf", "debezium", "raw"), encoding: "json",
		registry: connectionOf[registry.Server](o),
	}
	switch {
	case k.format == "avro", k.format == "protobuf", k.format == "raw":
		k.encoding = k.format
	case k.format != "json" && len(k.registry.URL) > 0:
		k.encoding = "avro"
	}
	return k
}

func (k *topic) keyEncoding() string {
	fallback := k.encoding
	if fallback == "raw" {
		fallback = "text"
	}
	return cmp.Or(k.table.Options.OneOf("key_format", "json", "avro", "protobuf", "text"), fallback)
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
