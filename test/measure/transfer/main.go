// Command transfer demonstrates flyball-transfer on the run of a sequencer: large files, and then a marker of
// completion on which an analysis starts. Run it at the top of the repository:
//
//	go run ./test/measure/transfer
//
// It builds flyball-transfer, and starts a broker in this process: kfake, which speaks Kafka's protocol. The run is
// sent twice over a slow link, without and with -marker. Each time the receiver is killed on the way.
//
// make measure NAME=transfer compares flyball-transfer with OpenMSIStream on a real broker.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"

	"github.com/flyball-stream/flyball/test/measure/demo"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := demo.Run(ctx, filepath.Join("out", "transfer"), demonstrate)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "transfer:", err)
		os.Exit(1)
	}
}

func demonstrate(ctx context.Context, show *demo.Show) error {
	show.Title("OpenMSIStream: a lab's files through a broker")
	show.Say("A sequencer has written %d files of %d MB, and then %s, on which an analysis starts. They cross a link "+
		"of %d MB a second to a broker that speaks Kafka's protocol, and from there to an archive. The receiver gets "+
		"kill -9 on the way, and starts again. This happens twice: without and with -marker.",
		dataFiles, fileBytes/1_000_000, marker, linkRate/1_000_000)

	r, err := rig.New("")
	if err != nil {
		return err
	}
	defer r.Close()
	show.Step("building flyball-transfer")
	if r.Program, err = build(ctx, r.Dir); err != nil {
		return err
	}
	l, err := newLab(r)
	if err != nil {
		return err
	}
	defer l.broker.Close()

	plain, err := l.send(ctx, show, "plain")
	if err != nil {
		return err
	}
	marked, err := l.send(ctx, show, "marked", "-marker", marker)
	if err != nil {
		return err
	}
	show.Lines(fmt.Sprintf("Data files in the archive, every %v; ▲ is the arrival of %s", lookPeriod, marker),
		func(files float64) string { return fmt.Sprintf("%.0f", files) },
		plain.line("up"), marked.line("up -marker "+marker))
	show.Say("When %s appeared, the archive had %d of %d data files without -marker, and %d with it.",
		marker, plain.atMarker, dataFiles, marked.atMarker)
	if marked.atMarker != dataFiles {
		return fmt.Errorf("wrong results: %s has overtaken its data in spite of -marker", marker)
	}
	show.Quote("flyball-transfer status -check", marked.status)
	show.Checked("in both archives each file had the sequencer's bytes from the moment at which it appeared, and " +
		"with -marker the marker came last.")
	return nil
}

// build builds flyball-transfer in a directory, and returns its path.
func build(ctx context.Context, dir string) (string, error) {
	path := filepath.Join(dir, "flyball-transfer")
	out, err := exec.CommandContext(ctx, "go", "build", "-o", path, "./cluster/cmd/flyball-transfer").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build flyball-transfer: %w: %s", err, out)
	}
	return path, nil
}
