package connect

import (
	"errors"
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/queue"
	"github.com/flyball-stream/flyball/dataflow/sql/connector"
	"github.com/flyball-stream/flyball/dataflow/sql/connector/rowformat"
)

// This file has the options that all drivers of package queue share.

// messageFormat is the format of messages that are JSON objects. A source needs decoder, and a sink encode.
type messageFormat struct {
	decoder *rowformat.JSON
	encode  func([]byte, row) []byte
}

// Unwrap lets a source start the decoder.
func (f messageFormat) Unwrap() any {
	if f.decoder == nil {
		return nil
	}
	return f.decoder
}

func (f messageFormat) Append(dst []byte, r *row) ([]byte, error) { return f.encode(dst, *r), nil }

func (f messageFormat) Decode(data []byte, r *row) (err error) {
	if *r, err = f.decoder.DecodeMessage(data); *r == "" && err == nil {
		return errors.New("the message is empty or null; want a JSON object")
	}
	return err
}

// readQueue adds a source. A script must drop or accept repeated messages, because they would change its counts.
func readQueue(g *dataflow.Graph, t *connector.Table, from queue.Queue) (s connector.Source, err error) {
	type message = queue.Message[row]
	o := t.Options
	o.OneOf("format", "json")
	topic := rowformat.TextColumnOf(t, "topic_column")
	body := topic.Omit(t)
	rowOf := func(m message) row { return topic.Set(m.Body, m.Topic) }

	opts := connector.RedeliveryOptions(t, func(m message) row { return m.Body })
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
		idOf := idOfColumns(t, body, topic)
		opts = append(opts, queue.DeduplicateBy(func(m message) string { return idOf(rowOf(m)) }, within))
	default:
		opts = append(opts, queue.Deduplicate[row](within))
	}
	if n := o.Count("window"); n > 0 {
		opts = append(opts, queue.Window[row](n))
	}
	if o.Bool("allow_gaps", false) {
		opts = append(opts, queue.AllowGaps[row]())
	}
	if o.Err() == nil {
		messages := queue.Read(g, t.Step+"/messages", from, messageFormat{decoder: rowformat.NewJSON(body)}, opts...)
		s.Rows = new(dataflow.Map(messages, t.Step, rowOf))
	}
	return s, o.Err()
}

// idOfColumns returns the function for the option id_columns. It makes the decoder of body parse these columns, even if
// no query reads them. A row with NULL in one has no ID.
func idOfColumns(t, body *connector.Table, topic rowformat.TextColumn) func(row) string {
	keyed := rowformat.KeyedBy(t, "id_columns")
	for _, i := range keyed.Key {
		body.Columns[i].IsUnused = false
	}
	body.Columns = topic.Omit(body).Columns
	return func(r row) string {
		if slices.ContainsFunc(keyed.Key, func(i int) bool { return r.At(i).IsNull() }) {
			return ""
		}
		return string(keyed.KeyOf(r))
	}
}

// writeQueue adds a sink. Unless the broker or the consumers drop repeats, the script is only at least once.
func writeQueue(rows dataflow.Stream[row], t *connector.Table, to queue.Target, opts []dataflow.Option) error {
	o := t.Options
	o.OneOf("format", "json")
	all := sinkOptions[queue.WriteOption](t, opts)
	all = append(all, queue.Route(rowformat.TextColumnOf(t, "topic_column").Get))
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
		queue.Write(rows, t.Step, to, messageFormat{encode: rowformat.JSONEncoder(t)}, all...)
	}
	return o.Err()
}
