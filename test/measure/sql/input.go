package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/generate"
	"github.com/flyball-stream/flyball/examples/nexmark/query"
)

// A table is the file of one kind of event.
type table struct {
	kind          event.Kind
	name, columns string
	record        func(*event.Event) any
	read          func(*dataflow.Graph, trial, table) query.Events
}

var tables = []table{{
	event.PersonKind, "people",
	"id bigint, name text, email_address text, credit_card text, city text, state text, " +
		"date_time timestamptz, extra text",
	func(e *event.Event) any { return e.Person }, reader(person.event, person.at),
}, {
	event.AuctionKind, "auctions",
	"id bigint, item_name text, description text, initial_bid bigint, reserve bigint, date_time timestamptz, " +
		"expires timestamptz, seller bigint, category bigint, extra text",
	func(e *event.Event) any { return e.Auction }, reader(auction.event, auction.at),
}, {
	event.BidKind, "bids",
	"auction bigint, bidder bigint, price bigint, channel text, url text, date_time timestamptz, extra text",
	func(e *event.Event) any { return &e.Bid }, reader(bid.event, bid.at),
}}

// writeInput writes the first n events to the files of a directory, in some formats.
func writeInput(dir string, formats []string, n int64) error {
	g, err := generate.New(generate.Config{Rate: 1000}, n)
	if err != nil {
		return err
	}
	events := make([]event.Event, n)
	events = events[:g.Fill(events)]
	for i := range events {
		removeBackslashes(&events[i])
	}
	err = os.MkdirAll(dir, 0o777)
	for _, format := range formats {
		for _, t := range tables {
			err = errors.Join(err, t.write(trial{in: dir, format: format}, events))
		}
	}
	return err
}

// removeBackslashes replaces the only character of the generator that JSON escapes. The Go flows would decode most
// lines with encoding/json, at several times the cost, which would flatter SQL.
func removeBackslashes(e *event.Event) {
	extra := &e.Bid.Extra
	switch e.Kind {
	case event.PersonKind:
		extra = &e.Person.Extra
	case event.AuctionKind:
		extra = &e.Auction.Extra
	}
	*extra = strings.ReplaceAll(*extra, `\`, "/")
}

func (t table) write(to trial, events []event.Event) error {
	f, err := os.Create(to.path(t))
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 1<<20)
	objects := json.NewEncoder(w)
	objects.SetEscapeHTML(false)
	encode := objects.Encode
	if to.format == "csv" {
		encode = func(record any) error { return writeCSV(w, record) }
		fmt.Fprintln(w, strings.NewReplacer(" bigint", "", " text", "", " timestamptz", "", " ", "").Replace(t.columns))
	}
	for i := 0; i < len(events) && err == nil; i++ {
		if events[i].Kind == t.kind {
			err = encode(t.record(&events[i]))
		}
	}
	return errors.Join(err, w.Flush(), f.Close())
}

// writeCSV writes the fields of a struct. The generator's texts need no quotes, but an empty one would be NULL.
func writeCSV(w *bufio.Writer, record any) error {
	b, fields := w.AvailableBuffer(), reflect.ValueOf(record).Elem()
	for i := range fields.NumField() {
		v := fields.Field(i).Interface()
		if at, ok := v.(event.Time); ok {
			b, _ = at.AppendText(b)
		} else if v == "" {
			b = append(b, `""`...)
		} else {
			b = fmt.Append(b, v)
		}
		b = append(b, ',')
	}
	_, err := w.Write(append(b[:len(b)-1], '\n'))
	return err
}
