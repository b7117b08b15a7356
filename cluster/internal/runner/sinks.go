package runner

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// describeTimeout limits how long a sink may take to describe its destination, because the flow starts after that.
const describeTimeout = time.Second

// describeSinks returns where a flow writes, such as ", writes out.csv", for the end of a line. It leaves out sinks
// that do not describe their destination.
func describeSinks(g *plan.Graph) string {
	var destinations []string
	for _, s := range g.Steps {
		d, ok := operator.As[operator.Describer](s.Sink)
		if s.Sink == nil || !ok {
			continue
		}

		description := make(chan string, 1)
		err, ended := env.Within(describeTimeout, func() error {
			return operator.Call(func() error {
				text, err := d.Describe()
				description <- text
				return err
			})
		})
		if err != nil || !ended { // the run will report the error if it persists
			continue
		}
		if text := <-description; text != "" {
			destinations = append(destinations, relativePath(text))
		}
	}

	if len(destinations) == 0 {
		return ""
	}
	return ", writes " + strings.Join(destinations, ", ")
}

// relativePath shortens a path below the working directory.
func relativePath(path string) string {
	dir, err := os.Getwd()
	if err != nil {
		return path
	}
	return strings.TrimPrefix(path, dir+string(filepath.Separator))
}
