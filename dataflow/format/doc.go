// Package format encodes records to bytes and decodes them, for connectors to services that carry
// bytes.
//
//   - A [Format] is an argument of such a connector. [Text], [JSON] and [CSV] are formats. Module
//     dataflow/registry has Avro and protobuf, with schemas in a registry.
//   - A [File] is a format of whole files, for buckets and directories.
//   - A [Checker] is a format that refuses some types when a flow is built.
//
// This reads a topic of orders in CSV and writes the orders as JSON:
//
//	orders := kafka.ReadFormat(g, "orders", p.Kafka.Topic("orders"), format.CSV[Order]())
//	kafka.WriteFormat(orders, "out", p.Kafka.Topic("orders-json"), kafka.WithKey(format.JSON[Order](), customer))
//
// # Writing a format
//
// A type with the two methods of Format is a format. If it needs a service, such as a registry of
// schemas, it also implements operator.Starter. Connectors call its method Start at the start of
// each attempt.
package format
