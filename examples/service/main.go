// Command service meters usage. It is an ordinary HTTP service with a flow inside, and needs only its PostgreSQL.
// Start as many replicas as you like: one runs the flow, and all answer requests. README.md has a tour.
//
//	DATABASE_URL=postgres://app@localhost/shop go run . -listen localhost:8080
//	curl -d units=120 localhost:8080/usage/ann
//	curl localhost:8080/usage/ann
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/blob"
	"github.com/flyball-stream/flyball/dataflow/postgres"
)

//go:embed schema.sql
var schema string

const database = "env:DATABASE_URL"

var blobs = map[string]blob.Opener{"postgres": postgres.Blobs}

func main() {
	flags := flag.NewFlagSet("service", flag.ExitOnError)
	address := flags.String("listen", "localhost:8080", "address of the service")
	var c cluster.Config // an error may advise these flags; they act once, so they can stay
	flags.Uint64Var(&c.From, "from", 0, "checkpoint to go back to")
	flags.StringVar(&c.FromLabel, "from-label", "", "new label, to go back to the same checkpoint again")
	flags.BoolVar(&c.AllowRepeats, "allow-repeats", false, "after -from, write output again")
	flags.BoolVar(&c.AllowGaps, "allow-gaps", false, "after -from, go on without what is lost")
	_ = flags.Parse(os.Args[1:]) // it exits on an error
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if flags.NArg() > 0 {
		os.Exit(administer(ctx, flags.Args()))
	}
	if err := serve(ctx, *address, c); err != nil {
		slog.Error("the service has failed", "err", err)
		os.Exit(1)
	}
}

// administer runs a command of Flyball that needs the flow: plan checks a release, and forget retires the flow.
func administer(ctx context.Context, command []string) (exitCode int) {
	if command[0] != "plan" && command[0] != "forget" {
		fmt.Fprintln(os.Stderr, "usage: service [FLAGS | plan | forget]")
		return 2
	}
	args := append([]string{"service"}, command...)
	args = append(args, "-copies-url", database, "-standby", "-job", "meter",
		"-postgres-url", database, "-webhook-url", os.Getenv("WEBHOOK_URL"))
	return cluster.Run(ctx, cluster.Options{Flows: []*dataflow.Flow{Meter}, Blobs: blobs, Args: args})
}

// serve answers requests until ctx ends. It outlasts a failure of the flow, which shows in the log and the metrics.
func serve(ctx context.Context, address string, c cluster.Config) error {
	db, err := connect(ctx)
	if err != nil {
		return err
	}
	defer db.Close()
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer l.Close()

	params := Params{Postgres: postgres.Database{URL: database}}
	params.Webhook.URL = os.Getenv("WEBHOOK_URL")
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	c.Name, c.CopiesURL, c.Blobs, c.Standby = "meter", database, blobs, true
	c.Latency, c.Logger, c.Registerer = 50*time.Millisecond, slog.Default(), prometheus.DefaultRegisterer
	job, err := cluster.Start(ctx, Meter, params, c)
	if err != nil {
		return err
	}

	server := &http.Server{Handler: routes(db, job, os.Getenv("ADMIN_PASSWORD")), ReadHeaderTimeout: 5 * time.Second}
	go func() {
		slog.Info("no longer serving", "why", server.Serve(l))
		stop()
	}()
	slog.Info("serving", "url", "http://"+l.Addr().String()+"/")
	<-ctx.Done()

	last, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = server.Shutdown(last) // the exit ends the requests that remain
	return job.Wait()
}

// connect opens the database, and creates the tables that it lacks.
func connect(ctx context.Context) (*pgxpool.Pool, error) {
	url := os.Getenv("DATABASE_URL")
	if url == "" {
		return nil, errors.New("set the variable DATABASE_URL, such as postgres://app@localhost/shop")
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.BeforeConnect = postgres.UsePrimary // handlers follow a failover, as the flow does
	db, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	if _, err := db.Exec(ctx, schema); err != nil {
		db.Close()
		return nil, fmt.Errorf("create the tables: %w", err)
	}
	return db, nil
}
