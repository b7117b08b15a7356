package task

import (
	"testing"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

func TestWaitSample(t *testing.T) {
	t.Parallel()
	const n = 100_000
	var w waitSample
	for i := range operator.Timestamp(n) {
		w.add(1+i, 3)
	}
	var records, sum int64
	for _, x := range w.ages(n) {
		records, sum = records+x.Records, sum+x.Records*int64(x.Age)
	}
	if mean := sum / records; records != 3*n || len(w.runs) > maxWaits || mean < n*0.47 || mean > n*0.53 {
		t.Errorf("got %d records of mean age %d in %d runs, want %d of %d", records, mean, len(w.runs), 3*n, n/2)
	}
}
