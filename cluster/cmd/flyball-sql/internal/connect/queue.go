package connect

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// This file has the options that all drivers of package queue share.

// readQueue adds a source. A script must drop or accept repeated messages, because they would change its counts.
// With emptyRemoves, a message without a payload is a notice of removal in every format.
func readQueue(
	g *dataflow.Graph, t *connector.Table, from queue.Queue, emptyRemoves bool,
) (s connector.Source, err error) {
	type message = queue.Message[row]
	o := t.Options
	rows := messageRows[message]{t, sourceLayout(t), func(m message) (row, rowformat.Metadata) {
		return m.Body, rowformat.Metadata{Topic: m.Topic, ID: m.ID, Time: m.Time, Header: m.Header}
	}}
	var idColumns []int

	opts := connector.RedeliveryOptions(t, rows.rowOf)
	within, dedupes := o.Duration("deduplicate")
	hasIDs, mayRepeat := o.Text("id_columns") != "", o.Bool("at_least_once", false)
	switch {
	case dedupes == mayRepeat:
		o.Fail("deduplicate", "a queue repeats messages after a failure; either drop these by their IDs within "+
			"a time, as with deduplicate = '1 h', or accept them with at_least_once = true")
	case mayRepeat && hasIDs:
		o.Fail("id_columns", "it needs the option deduplicate")
	case mayRepeat:
		connector.AllowDuplicates(g)
	case hasIDs:
		keyed := rowformat.KeyedBy(t, "id_columns")
		idColumns = keyed.Key
		opts = append(opts, queue.DeduplicateBy(func(m message) string { return idOf(keyed, rows.rowOf(m)) }, within))
	default:
		opts = append(opts, queue.Deduplicate[row](within))
	}
	if n := o.Count("window"); n > 0 {
		opts = append(opts, queue.Window[row](n))
	}
	if o.Bool("allow_gaps", false) {
		opts = append(opts, queue.AllowGaps[row]())
	}
	f := sourceFormat(rows.layout, rows.layout.Payload(idColumns...))
	f.refusesEmpty = emptyRemoves
	if o.Err() == nil {
		s = rows.source(queue.Read(g, t.Step+"/messages", from, f, opts...), f)
	}
	return s, o.Err()
}

// idOf returns the ID of a row, for a table that is keyed by the option id_columns. A row with NULL in one has no ID.
func idOf(keyed *connector.Table, r row) string {
	if slices.ContainsFunc(keyed.Key, func(i int) bool { return r.At(i).IsNull() }) {
		return ""
	}
	return string(keyed.KeyOf(r))
}

// writeQueue adds a sink. Unless the broker or the consumers drop repeats, the script is only at least once.
func writeQueue(rows dataflow.Stream[row], t *connector.Table, to queue.Target, opts []dataflow.Option) error {
	o := t.Options
	layout := rowformat.LayoutOf(t, rowformat.TopicPart)
	f := sinkFormat(layout, t)
	all := sinkOptions[queue.WriteOption](t, opts)
	all = append(all, queue.Route(layout.Topic))
	if o.Bool("allow_repeats", false) {
		all = append(all, queue.AllowRepeats())
	}
	if _, brokerDedupes := to.(queue.Deduplicator); !brokerDedupes {
		if o.Bool("consumers_deduplicate", false) {
			all = append(all, queue.ConsumersDeduplicate())
		} else {
			connector.AllowDuplicates(rows.Graph())
		}
	}
	if o.Err() == nil {
		queue.Write(rows, t.Step, to, f, all...)
	}
	return o.Err()
}
