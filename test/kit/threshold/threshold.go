// Package threshold draws the engine's thresholds of size and age, so that the small runs of test/draw and
// test/system/stack take the paths of large and old jobs.
//
// A threshold is declared beside its code, with [failpoint.NewThreshold], and needs a row in this package's table.
// Values apply to the whole process, so runs with different ones cannot overlap.
package threshold

import (
	"hash/crc32"
	"math/rand/v2"

	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// Values has the thresholds that differ from their defaults, by name. Ages are in nanoseconds.
type Values map[string]int64

// Draw returns values for the thresholds of the program. It takes one number from r, so a new threshold changes
// neither the others nor the rest of a run. It panics if a threshold is not in the table.
func Draw(r *rand.Rand) Values {
	seed, values := r.Uint64(), Values{}
	for _, name := range failpoint.Thresholds() {
		row := table[name]
		if row == nil {
			panic("threshold " + name + " needs a row in test/kit/threshold/table.go")
		}
		own := rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(name)))))
		if v := row[own.IntN(len(row))]; v != usual {
			values[name] = v
		}
	}
	return values
}

// Set applies values until restore is called.
func Set(values Values) (restore func(), err error) {
	var undo []func()
	restore = func() {
		for _, f := range undo {
			f()
		}
	}
	for name, v := range values {
		f, err := failpoint.SetThreshold(name, v)
		if err != nil {
			restore()
			return nil, err
		}
		undo = append(undo, f)
	}
	return restore, nil
}
