package command

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/cluster/internal/report"
	"github.com/flyball-stream/flyball/cluster/internal/runner"
)

// A counter counts the bytes that pass through it.
type counter struct {
	io.Reader
	io.Writer
	bytes atomic.Int64
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.Writer.Write(p)
	c.bytes.Add(int64(n))
	return n, err
}

// progressDelay is how long work may take before a terminal shows its progress.
const progressDelay = time.Second

// showProgress shows on a terminal what the command is doing, such as "reading the archive", for how long and, with a
// counter, how many bytes have passed. The function that it returns removes the progress line.
func (a *app) showProgress(activity string, c *counter) (done func()) {
	began := a.now()
	stop := runner.Every(runner.WatchPeriod, func() {
		took := a.now().Sub(began)
		if took < progressDelay {
			return
		}
		parts := []string{activity, report.Duration(took)}
		if c != nil {
			parts = append(parts, report.Bytes(c.bytes.Load()))
		}
		a.out.show(report.Line(parts, a.out.width()-1))
	})
	return func() {
		stop()
		a.out.show("")
	}
}
