package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"

	"github.com/flyball-stream/flyball/cluster/replica"
	"github.com/flyball-stream/flyball/cluster/tiers"
	"github.com/flyball-stream/flyball/test/measure/demo"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

// demoBytes is the size of the largest checkpoint of the demonstration.
const demoBytes = 30e6

// demonstrate shows the tiers of working state and of checkpoints, with temporary files below dir.
func demonstrate(ctx context.Context, show *demo.Show, dir string) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	r, err := rig.New(dir)
	if err != nil {
		return err
	}
	defer r.Close()

	show.Title("Tiers: state in memory, on disk, on another node and in a bucket")
	if err := showSpill(ctx, show, r); err != nil {
		return err
	}
	return showCheckpoints(ctx, show, r)
}

// showCheckpoints measures the places of checkpoints, as the command tiers does.
func showCheckpoints(ctx context.Context, show *demo.Show, r *rig.Rig) error {
	show.Say("The place of a checkpoint decides which failures a flow survives. Here a directory, a replica behind " +
		"TCP and a bucket all use this machine's disk, so the times lack a network. The command tiers of each " +
		"flow's program measures your real ones.")
	for _, name := range []string{"local", "replicas", "bucket"} {
		if err := os.Mkdir(r.Path(name), 0o777); err != nil {
			return err
		}
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer listener.Close()
	receiver, err := replica.NewReceiver(r.Path("replicas"), listener, slog.Default())
	if err != nil {
		return err
	}
	defer receiver.Close()
	sender := tiers.Sender{Dir: r.Path("local"), Dial: func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", listener.Addr().String())
	}}

	report := tiers.Measure(ctx, tiers.Survey{
		Places: []tiers.Place{
			tiers.Dir{Name: "directory", Path: r.Path("local")},
			tiers.Replica{Name: "replica", Dir: r.Path("replicas"), Receiver: receiver, Send: sender.Send},
			tiers.Bucket{URL: "bucket", Path: r.Path("bucket"), Local: r.Path("local")},
		},
		Bytes: demoBytes,
		Begin: func(step string) func() {
			show.Step("%s", step)
			return func() {}
		},
	})
	var text strings.Builder
	if err := errors.Join(report.Err(), ctx.Err(), report.Write(&text)); err != nil {
		return err
	}
	show.Quote("flow tiers -size 30MB …", text.String())
	return show.Picture("demo.svg", func(path string) error {
		f, err := os.Create(path)
		if err != nil {
			return err
		}
		return errors.Join(report.Draw(f), f.Close())
	})
}
