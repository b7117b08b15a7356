package script

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"

	"github.com/flyball-stream/flyball/examples/nexmark/event"
	"github.com/flyball-stream/flyball/examples/nexmark/generate"
)

// A Table has the events of one kind.
type Table struct {
	kind          event.Kind
	Name, Columns string
	record        func(*event.Event) any
}

var tables = []Table{{
	event.PersonKind, "people",
	"id bigint, name text, email_address text, credit_card text, city text, state text, " +
		"date_time timestamptz, extra text",
	func(e *event.Event) any { return e.Person },
}, {
	event.AuctionKind, "auctions",
	"id bigint, item_name text, description text, initial_bid bigint, reserve bigint, date_time timestamptz, " +
		"expires timestamptz, seller bigint, category bigint, extra text",
	func(e *event.Event) any { return e.Auction },
}, {
	event.BidKind, "bids",
	"auction bigint, bidder bigint, price bigint, channel text, url text, date_time timestamptz, extra text",
	func(e *event.Event) any { return &e.Bid },
}}

// Tables returns the tables of Nexmark that a query reads.
func (q Query) Tables() (some []Table) {
	for _, t := range tables {
		if strings.Contains(q.Text, t.Name) {
			some = append(some, t)
		}
	}
	return some
}

// Path returns the file of the table in a directory. The format is its extension.
func (t Table) Path(dir, format string) string { return filepath.Join(dir, t.Name+"."+format) }

// WriteNexmark writes the first n events to the files of a directory, in some of the formats csv and json.
func WriteNexmark(dir string, formats []string, n int64) error {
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
			err = errors.Join(err, t.write(dir, format, events))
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

func (t Table) write(dir, format string, events []event.Event) error {
	f, err := os.Create(t.Path(dir, format))
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 1<<20)
	objects := json.NewEncoder(w)
	objects.SetEscapeHTML(false)
	encode := objects.Encode
	if format == "csv" {
		encode = func(record any) error { return writeCSV(w, record) }
		fmt.Fprintln(w, strings.NewReplacer(" bigint", "", " text", "", " timestamptz", "", " ", "").Replace(t.Columns))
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
