// Package registry describes how to connect to a schema registry with Confluent's interface.
// Confluent's own registry, Redpanda, Karapace and Apicurio have it.
//
//   - A [Server] is the registry. It can be a field of a flow's parameters.
//   - A [Subject] is a name in the registry that has the versions of one schema. [Server.Topic]
//     returns the subject of the values of a topic, and [Server.TopicKey] that of its keys.
//
// Packages avro and protobuf have the formats. This reads a topic of orders in Avro:
//
//	type Params struct {
//		Kafka    kafka.Cluster
//		Registry registry.Server
//	}
//	...
//	orders := kafka.ReadFormat(g, "orders", p.Kafka.Topic("orders"), avro.Format[Order](p.Registry.Topic("orders")))
//
// Each key or value begins with the ID of its schema: a zero byte and four more bytes.
//
// # Failover
//
// If a node disconnects, is silent for 5 seconds, or answers 408, 429 or 5xx, the next one is
// asked. A value is a bad record if no node knows its schema ID within 1.5 seconds. If some nodes
// lack the ID and another fails, that counts as an outage, so remove the addresses of retired
// nodes.
package registry

import (
	"strings"

	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A Server describes how to connect to a schema registry. As the field Registry of a flow's
// parameters it defines the flags -registry-url, -registry-user and so on.
type Server struct {
	// URL has the addresses of the registry's nodes. If one fails, a request goes to the next.
	URL []string `help:"addresses of the schema registry" default:"http://localhost:8081"`

	// User and Password are for basic authentication. Without a user the password is a bearer token.
	User     string     `help:"user of the schema registry"`
	Password secret.Ref `help:"password, or a token without a user, as env:NAME or @FILE"`

	// CA is the path of a PEM file.
	CA string `help:"file with the authorities that sign the registry's certificate; the system's by default"`

	// ReadOnly makes sinks look up their schemas. If a schema is missing, the sink uses the latest version of the
	// subject that has the same fields, and fails if there is none.
	ReadOnly bool `help:"never register schemas; they must be in the registry"`
}

// A Subject is a name in a registry that has the versions of one schema. In a registry with contexts the name may
// begin with one, as in ":.staging:orders-value".
type Subject struct {
	Server Server
	Name   string
}

// Topic returns the subject of the values of a topic: the name of the topic followed by -value.
// This is the default of Kafka clients.
func (s Server) Topic(name string) Subject {
	if name != "" {
		name += "-value"
	}
	return Subject{s, name}
}

// TopicKey returns the subject of the keys of a topic: the name of the topic followed by -key.
func (s Server) TopicKey(name string) Subject {
	if name != "" {
		name += "-key"
	}
	return Subject{s, name}
}

// Subject returns a subject of the registry.
func (s Server) Subject(name string) Subject { return Subject{s, name} }

// String returns the addresses.
func (s Server) String() string { return strings.Join(s.URL, ",") }
