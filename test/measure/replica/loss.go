package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/gen"
	"github.com/flyball-stream/flyball/test/measure/demo"
	"github.com/flyball-stream/flyball/test/measure/rig"
)

// The input of the flow counts. Each key occurs lossRounds times.
const (
	lossKeys    = 10_000
	lossRounds  = 12
	lossRecords = lossKeys * lossRounds
	lossRate    = 10_000 // records a second
)

// counts writes the count of a key for each of its records, so lost state shows as repeated counts.
var counts = dataflow.Define("counts", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
	numbers := gen.Sequence(g, "numbers", lossRecords, gen.Rate[int64](lossRate))
	byKey := dataflow.KeyBy(numbers, "by-key", func(n int64) int64 { return n % lossKeys })
	file.WriteJSON(dataflow.Rolling(byKey, "count", agg.Count[int64]()), "out", "out/counts")
})

var nodeNames = []string{"a", "b", "c"}

// lostNode is the index of the node that is killed.
const lostNode = 2

// lookPeriod is the time between two looks at the output.
const lookPeriod = 250 * time.Millisecond

// A loss is a job on three nodes, of which one is killed and loses its disk.
type loss struct {
	rig     *rig.Rig
	address string    // of a node that stays
	rows    []float64 // committed, at each look
	killed  int       // index of the first look after the kill
}

// showLoss kills a node with its disk, first without replicas and then with them.
func showLoss(ctx context.Context, show *demo.Show) error {
	show.Say("Three node processes count %d records by key. After a third of them, node %s gets kill -9 and its "+
		"directory is deleted. This happens twice: without replicas (-copies 0), and with the default of one.",
		lossRecords, nodeNames[lostNode])
	var lines []demo.Line
	for copies := range 2 {
		r, err := rig.New("")
		if err != nil {
			return err
		}
		l := &loss{rig: r}
		err = l.play(ctx, show, copies)
		r.Close()
		if err != nil {
			return fmt.Errorf("-copies %d: %w", copies, err)
		}
		marks := make([]bool, len(l.rows))
		marks[l.killed] = true
		lines = append(lines, demo.Line{Label: fmt.Sprint("-copies ", copies), Values: l.rows, Marks: marks})
	}
	show.Lines(fmt.Sprintf("Committed rows, every %v; ▲ is the loss of the node", lookPeriod),
		func(rows float64) string { return fmt.Sprintf("%.0f", rows) }, lines...)
	show.Checked("with a replica, each of %d keys has each count from 1 to %d exactly once. Without one, the job "+
		"has stopped rather than count again, and all that it had written is right.", lossKeys, lossRounds)
	return nil
}

// play runs the job through the loss, and checks its output.
func (l *loss) play(ctx context.Context, show *demo.Show, copies int) error {
	show.Step("-copies %d: starting three nodes", copies)
	if err := l.start(ctx, copies); err != nil {
		return err
	}
	if err := l.await(ctx, "a third of the rows are committed", lossRecords/3); err != nil {
		return err
	}
	if copies > 0 {
		const introduction = "With -copies 1, before the loss. Some copies may already have the next checkpoint:"
		if err := l.quote(ctx, show, introduction, "job", "counts"); err != nil {
			return err
		}
	}

	show.Step("-copies %d: killing node %s and deleting its directory", copies, nodeNames[lostNode])
	rig.Kill(l.rig.Processes[lostNode])
	if err := os.RemoveAll(l.rig.Path(nodeNames[lostNode])); err != nil {
		return err
	}
	l.killed = len(l.rows)
	if copies > 0 {
		if err := l.await(ctx, "all rows are committed", lossRecords); err != nil {
			return err
		}
		return l.check()
	}
	if err := l.awaitStall(ctx); err != nil {
		return err
	}
	if err := l.quote(ctx, show, "With -copies 0, the job waits for the state of the lost node:", "jobs"); err != nil {
		return err
	}
	return l.check()
}

func (l *loss) start(ctx context.Context, copies int) error {
	addresses, err := l.rig.StartNodes(ctx, nodeNames, "-copies", fmt.Sprint(copies))
	if err != nil {
		return err
	}
	l.address = addresses[0]
	_, err = l.rig.Run(ctx, "submit", "-detach", "-to", l.address, "counts", "-parallelism", "3", "-interval", "500ms")
	return err
}

// await waits for a number of committed rows.
func (l *loss) await(ctx context.Context, event string, rows int) error {
	return l.rig.Await(ctx, event, lookPeriod, func() (bool, error) {
		n, err := l.look()
		return n >= rows, err
	})
}

// awaitStall waits until the cluster says that the job lacks the state of the lost node.
func (l *loss) awaitStall(ctx context.Context) error {
	return l.rig.Await(ctx, "the job waits for the lost node", lookPeriod, func() (bool, error) {
		if _, err := l.look(); err != nil {
			return false, err
		}
		// The command fails while the nodes elect a leader.
		out, _ := l.rig.Command(ctx, "jobs", "-to", l.address).Output()
		return bytes.Contains(out, []byte("waiting")) && bytes.Contains(out, []byte("state")), nil
	})
}

// look notes and returns the number of committed rows.
func (l *loss) look() (int, error) {
	text, err := l.output()
	rows := bytes.Count(text, []byte("\n"))
	l.rows = append(l.rows, float64(rows))
	return rows, err
}

// output returns the committed files, joined.
func (l *loss) output() (all []byte, err error) {
	paths, err := filepath.Glob(l.rig.Path("out/counts*.jsonl"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		all = append(all, text...)
	}
	return all, err
}

// quote prints a command of the cluster with its output.
func (l *loss) quote(ctx context.Context, show *demo.Show, introduction string, args ...string) error {
	out, err := l.rig.Run(ctx, slices.Insert(slices.Clone(args), 1, "-to", l.address)...)
	if err != nil {
		return err
	}
	show.Say("%s", introduction)
	show.Quote("flow "+strings.Join(args, " "), out)
	return nil
}

// check returns an error if the output has a row twice, or one that the input cannot give. So an output with a row for
// each record is exact.
func (l *loss) check() error {
	text, err := l.output()
	if err != nil {
		return err
	}
	seen := map[dataflow.Entry[int64, int64]]bool{}
	for line := range bytes.Lines(text) {
		var row dataflow.Entry[int64, int64]
		if err := json.Unmarshal(line, &row); err != nil {
			return fmt.Errorf("read the output: %w", err)
		}
		if seen[row] || row.Key < 0 || row.Key >= lossKeys || row.Value < 1 || row.Value > lossRounds {
			return fmt.Errorf("wrong results: the row %s is repeated or impossible", bytes.TrimSpace(line))
		}
		seen[row] = true
	}
	return nil
}
