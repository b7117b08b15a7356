package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/flyball-stream/flyball/test/measure/demo"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

// The run of the sequencer.
const (
	dataFiles = 24
	fileBytes = 4_000_000
	marker    = "CopyComplete.txt"
)

// lookPeriod is the time between two looks at the archive.
const lookPeriod = 250 * time.Millisecond

// A lab has an instrument's directory with a finished run, and a broker.
type lab struct {
	rig    *rig.Rig
	broker *kfake.Cluster
	data   map[string][]byte // by path in the run
}

// newLab writes the run and starts the broker, which the caller closes.
func newLab(r *rig.Rig) (*lab, error) {
	l := &lab{rig: r, data: map[string][]byte{}}
	if err := os.MkdirAll(r.Path("instrument/run/Data"), 0o777); err != nil {
		return nil, err
	}
	random := rand.NewChaCha8([32]byte{})
	for i := range dataFiles {
		path, content := fmt.Sprintf("Data/C%02d.cbcl", i+1), make([]byte, fileBytes)
		_, _ = random.Read(content) // it never fails
		if err := os.WriteFile(filepath.Join(r.Path("instrument/run"), path), content, 0o666); err != nil {
			return nil, err
		}
		l.data[path] = content
	}
	if err := os.WriteFile(filepath.Join(r.Path("instrument/run"), marker), nil, 0o666); err != nil {
		return nil, err
	}

	var err error
	if l.broker, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(listenSlowly)); err != nil {
		return nil, fmt.Errorf("start the broker: %w", err)
	}
	return l, nil
}

// A delivery is what a watcher of an archive has seen.
type delivery struct {
	run      string          // the directory of the run in the archive
	verified map[string]bool // data files that have appeared
	files    []float64       // their number at each look
	marked   int             // the look that has found the marker, from 1; 0 before it
	atMarker int             // data files at that look
	status   string          // the output of the command status at the end
}

// send moves the run through a new topic into a new archive, both of which have the given name.
func (l *lab) send(ctx context.Context, show *demo.Show, name string, flags ...string) (*delivery, error) {
	topic := []string{"-kafka-brokers", l.broker.ListenAddrs()[0], "-topic", name}
	both := slices.Concat(topic, []string{"-interval", "1s", "-alive", "1s"})
	up := slices.Concat([]string{"up", "-dir", "instrument", "-state", name + "-up", "-settle", "0s"}, both, flags)
	down := slices.Concat([]string{"down", "-dir", name, "-state", name + "-down"}, both)

	show.Step("sending to the archive %q", name)
	if _, err := l.rig.Run(ctx, append([]string{"topics"}, topic...)...); err != nil {
		return nil, err
	}
	receiver, err := l.rig.Start(ctx, down...)
	if err != nil {
		return nil, err
	}
	sender, err := l.rig.Start(ctx, up...)
	if err != nil {
		return nil, err
	}
	defer rig.Kill(sender)

	d := &delivery{run: filepath.Join(l.rig.Path(name), "run"), verified: map[string]bool{}}
	if err := l.watch(ctx, d, "the first data file has arrived", func() bool { return len(d.verified) > 0 }); err != nil {
		return nil, err
	}
	show.Step("killing the receiver after %d of %d files, and starting it again", len(d.verified), dataFiles)
	rig.Kill(receiver)
	if receiver, err = l.rig.Start(ctx, down...); err != nil {
		return nil, err
	}
	defer rig.Kill(receiver)
	isComplete := func() bool { return len(d.verified) == dataFiles && d.marked > 0 }
	if err := l.watch(ctx, d, "all files have arrived", isComplete); err != nil {
		return nil, err
	}

	// The check fails until both ends have reported their last files.
	return d, l.rig.Await(ctx, "status -check succeeds", lookPeriod, func() (bool, error) {
		d.status, err = l.rig.Run(ctx, append([]string{"status", "-check"}, topic...)...)
		return err == nil, nil
	})
}

// watch looks at the archive until an event.
func (l *lab) watch(ctx context.Context, d *delivery, event string, hasHappened func() bool) error {
	return l.rig.Await(ctx, event, lookPeriod, func() (bool, error) {
		err := l.look(d)
		return hasHappened(), err
	})
}

// look does what an analysis would: it looks for the marker first, and then reads the data files.
func (l *lab) look(d *delivery) error {
	_, err := os.Stat(filepath.Join(d.run, marker))
	hasMarker := err == nil

	for path, want := range l.data {
		if d.verified[path] {
			continue
		}
		got, err := os.ReadFile(filepath.Join(d.run, path))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case !bytes.Equal(got, want):
			return fmt.Errorf("wrong results: %s has appeared with other bytes than the instrument's", path)
		default:
			d.verified[path] = true
		}
	}

	d.files = append(d.files, float64(len(d.verified)))
	if hasMarker && d.marked == 0 {
		d.marked, d.atMarker = len(d.files), len(d.verified)
	}
	return nil
}

func (d *delivery) line(label string) demo.Line {
	marks := make([]bool, len(d.files))
	marks[d.marked-1] = true
	return demo.Line{Label: label, Values: d.files, Marks: marks}
}
