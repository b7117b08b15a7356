package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/flyball-stream/flyball/test/measure/script"
)

// An input is a directory with the files of all workloads.
type input struct {
	dir    string
	events int // of Nexmark; there are half as many orders
}

const changes, changesFile = 100_000, "changes.jsonl"

func (in input) write() error {
	if err := script.WriteNexmark(in.dir, []string{"csv"}, int64(in.events)); err != nil {
		return err
	}
	s := shop{r: rand.New(rand.NewPCG(0, 0)), size: in.events / 2, files: map[string]*bytes.Buffer{}}
	s.load()
	for i := range changes {
		s.change(s.size + i)
	}
	var err error
	for name, text := range s.files {
		err = errors.Join(err, os.WriteFile(filepath.Join(in.dir, name), text.Bytes(), 0o666))
	}
	return err
}

// A shop generates the tables of views/schema.sql, as CSV and as events of Debezium, and their changes.
type shop struct {
	r      *rand.Rand
	size   int // orders at first
	orders []order
	files  map[string]*bytes.Buffer
}

type order struct {
	id, customer, day, cents int // the day counts from 1970
	status                   string
}

func (s *shop) addLine(file, format string, values ...any) {
	if s.files[file] == nil {
		s.files[file] = new(bytes.Buffer)
	}
	fmt.Fprintf(s.files[file], format+"\n", values...)
}

func (s *shop) addCustomerEvent(file, op string, id, region int) {
	s.addLine(file, `{"op":%q,"after":{"id":%d,"name":"customer %[2]d","region":"region %d"}}`, op, id, region)
}

func (s *shop) addOrderEvent(file, op string, o order) {
	s.addLine(file, `{"op":%q,"after":{"id":%d,"customer":%d,"day":%d,"status":%q,"amount":"%d.%02d"}}`,
		op, o.id, o.customer, o.day, o.status, o.cents/100, o.cents%100)
}

func (s *shop) customers() int { return s.size / 20 }

func (s *shop) drawOrder(id int) order {
	const firstDay = 20089 // of 2025
	o := order{id, 1 + s.r.IntN(s.customers()), firstDay + min(id, s.size-1)*365/s.size, s.r.IntN(50_000), "paid"}
	if s.r.IntN(10) == 0 {
		o.status = "open"
	}
	return o
}

func (s *shop) load() {
	s.addLine("customers.csv", "id,name,region")
	for id := 1; id <= s.customers(); id++ {
		s.addLine("customers.csv", "%d,customer %[1]d,region %d", id, id%20)
		s.addCustomerEvent("customers.jsonl", "r", id, id%20)
	}
	s.addLine("orders.csv", "id,customer,day,status,amount")
	for id := range s.size {
		o := s.drawOrder(id)
		day := time.Date(1970, 1, 1+o.day, 0, 0, 0, 0, time.UTC).Format(time.DateOnly)
		s.addLine("orders.csv", "%d,%d,%s,%s,%d.%02d", o.id, o.customer, day, o.status, o.cents/100, o.cents%100)
		s.addOrderEvent("orders.jsonl", "r", o)
		s.orders = append(s.orders, o)
	}
}

// change adds a change. Of 100, one moves a customer, 20 delete an order, 20 insert one, and the rest update one.
func (s *shop) change(freeID int) {
	o, drawn := &s.orders[s.r.IntN(len(s.orders))], s.drawOrder(freeID)
	switch kind := s.r.IntN(100); {
	case kind < 1:
		s.addCustomerEvent(changesFile, "u", drawn.customer, s.r.IntN(20))
	case kind < 21:
		s.addLine(changesFile, `{"op":"d","before":{"id":%d}}`, o.id)
		*o, s.orders = s.orders[len(s.orders)-1], s.orders[:len(s.orders)-1]
	case kind < 41:
		s.addOrderEvent(changesFile, "c", drawn)
		s.orders = append(s.orders, drawn)
	default:
		o.status, o.cents = drawn.status, drawn.cents
		s.addOrderEvent(changesFile, "u", *o)
	}
}
