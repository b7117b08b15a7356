package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/postgres"
)

// A play is the command that stands for the rest of the shop. Its fields are flags.
type play struct {
	Postgres postgres.Database
	Listen   string `default:"127.0.0.1:8099" help:"address at which alerts are received"`
}

// tables are created if they are missing, with 100 customers and 10,000 orders.
const tables = `
CREATE TABLE IF NOT EXISTS customers (id bigint PRIMARY KEY, region text NOT NULL);
ALTER TABLE customers REPLICA IDENTITY FULL;
CREATE TABLE IF NOT EXISTS orders (
	id bigserial PRIMARY KEY, customer bigint NOT NULL REFERENCES customers, cents bigint NOT NULL,
	placed timestamptz NOT NULL DEFAULT now());
CREATE TABLE IF NOT EXISTS totals (region text PRIMARY KEY, orders bigint NOT NULL, cents bigint NOT NULL);

INSERT INTO customers SELECT i, (ARRAY['east', 'north', 'south', 'west'])[1 + i % 4] FROM generate_series(0, 99) i
ON CONFLICT DO NOTHING;
INSERT INTO orders (customer, cents) SELECT i % 100, 100 + i * 7919 % 20000 FROM generate_series(1, 10000) i
WHERE NOT EXISTS (SELECT FROM orders)`

// run changes the tables ten times a second and prints alerts and totals, until ctx ends.
func (p *play) run(ctx context.Context, out io.Writer, _ []string) error {
	conn, err := p.Postgres.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.Background())
	if _, err := conn.Exec(ctx, tables); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", p.Listen)
	if err != nil {
		return err
	}
	defer listener.Close()
	go http.Serve(listener, printAlerts(out))

	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for n := 1; err == nil; n++ {
		<-tick.C
		err = trade(ctx, conn, n)
		if err == nil && n%50 == 0 {
			err = printTotals(ctx, conn, out)
		}
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// trade makes the nth change. Most are new orders, and a few of these are large.
func trade(ctx context.Context, conn *pgx.Conn, n int) (err error) {
	const place = "INSERT INTO orders (customer, cents) VALUES ($1, $2)"
	switch customer := rand.N(100); {
	case n%70 == 0:
		_, err = conn.Exec(ctx, place, customer, 100_000+rand.N(100_000))
	case n%20 == 0:
		region := []string{"east", "north", "south", "west"}[rand.N(4)]
		_, err = conn.Exec(ctx, "UPDATE customers SET region = $2 WHERE id = $1", customer, region)
	case n%9 == 0:
		_, err = conn.Exec(ctx, "DELETE FROM orders WHERE id = (SELECT min(id) FROM orders WHERE customer = $1)",
			customer)
	default:
		_, err = conn.Exec(ctx, place, customer, 100+rand.N(20_000))
	}
	return err
}

func printAlerts(out io.Writer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var o Order
		if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<16)).Decode(&o); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		fmt.Fprintf(out, "alert: order %d of customer %d is for %.2f\n", o.ID, o.Customer, float64(o.Cents)/100)
	}
}

func printTotals(ctx context.Context, conn *pgx.Conn, out io.Writer) error {
	const query = `SELECT coalesce(string_agg(format('%s %s in %s orders', region, round(cents / 100.0, 2), orders),
		', ' ORDER BY region), 'none yet; start the flow') FROM totals`
	var text string
	if err := conn.QueryRow(ctx, query).Scan(&text); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out, "totals:", text)
	return err
}
