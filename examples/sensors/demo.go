package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/flyball-stream/flyball/cluster"
)

// A demo has the flags of the command demo.
type demo struct {
	State string `help:"directory for the server, the checkpoints and the database; empty is a temporary one"`
	Days  int    `default:"7" help:"days of the sample to publish, up to 30"`
}

func (d *demo) run(ctx context.Context, out io.Writer, _ []string) (err error) {
	dir := d.State
	if dir == "" {
		if dir, err = os.MkdirTemp("", "sensors-"); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
	}
	s, err := startServer(filepath.Join(dir, "nats"))
	if err != nil {
		return err
	}
	defer s.Shutdown()

	var p Params
	if err := cluster.SetDefaults(&p); err != nil {
		return err
	}
	p.NATS.URL, p.Database = []string{s.ClientURL()}, filepath.Join(dir, p.Database)
	if err := (&publisher{s.ClientURL(), p.Stream, d.Days}).run(ctx, out, nil); err != nil {
		return err
	}
	if err := runUntil(ctx, p, filepath.Join(dir, "flow"), firstDay.AddDate(0, 0, d.Days-1)); err != nil {
		return err
	}
	return (&shower{p.Database}).run(ctx, out, nil)
}

// startServer starts a NATS server at a free port of the loopback interface.
func startServer(dir string) (*server.Server, error) {
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: dir, NoSigs: true,
	})
	if err != nil {
		return nil, fmt.Errorf("start NATS: %w", err)
	}
	s.Start()
	if !s.ReadyForConnections(time.Minute) {
		s.Shutdown()
		return nil, fmt.Errorf("NATS does not start; check that you may write to %s", dir)
	}
	return s, nil
}

// runUntil runs the flow, which has no end of its own, until the table has a day.
func runUntil(ctx context.Context, p Params, state string, day time.Time) error {
	running, stop := context.WithCancel(ctx)
	defer stop()
	job, err := cluster.Start(running, Sensors, p, cluster.Config{State: state})
	if err != nil {
		return err
	}
	for job.Status().Err == nil {
		var days []Day
		days, err = readDays(ctx, p.Database)
		if err != nil || len(days) > 0 && days[len(days)-1].Day >= day.Format(time.DateOnly) {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	stop()
	return errors.Join(job.Wait(), err)
}
