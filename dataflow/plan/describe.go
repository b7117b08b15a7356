package plan

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// Describe returns descriptions of the input and output that the flow has on this machine, by step. They come from the
// sources and sinks that implement [operator.Describer]. Describe returns the errors of all steps together.
func Describe(g *Graph) (map[string]string, error) {
	ends := map[string]string{}
	var errs []error
	for _, s := range g.Steps {
		d, ok := operator.As[operator.Describer](s.End())
		if !ok {
			continue
		}
		err := operator.Call(func() (err error) { ends[s.Name], err = d.Describe(); return err })
		if err != nil {
			errs = append(errs, fmt.Errorf("step %q: %w", s.Name, err))
		}
	}
	return ends, errors.Join(errs...)
}

// Compare returns an error if the descriptions that [Describe] has returned on hosts a and b differ. The error names
// the first such step, in the order of names.
func Compare(a string, onA map[string]string, b string, onB map[string]string) error {
	all := map[string]string{}
	maps.Copy(all, onA)
	maps.Copy(all, onB)
	for _, step := range slices.Sorted(maps.Keys(all)) {
		if onA[step] != onB[step] {
			return fmt.Errorf("step %q: host %q has %q, and host %q has %q; let all hosts see the same files"+
				remedy.Say(", or say that each has its own (file.Local, file.ReadLocal)"),
				step, a, onA[step], b, onB[step])
		}
	}
	return nil
}

// Fingerprint returns 16 hexadecimal digits that identify the computation: the flow's name and key groups, its steps,
// their kinds and their connections. The fingerprint is the same in every process that builds the flow with the same
// parameters. It does not depend on parallelism or on the lines of the code.
func (g *Graph) Fingerprint() string {
	h := sha256.New()
	fmt.Fprintf(h, "%q %d %v\n", g.Flow, g.Groups, g.ExactlyOnce)
	for _, s := range g.Steps {
		fmt.Fprintf(h, "%q %q", s.Name, s.Kind)
		for _, in := range s.Inputs {
			fmt.Fprintf(h, " %d.%d %v", in.From, in.Port, in.Partitioning)
		}
		for _, out := range s.Outputs {
			fmt.Fprintf(h, " %T", out)
		}
		fmt.Fprintln(h)
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}
