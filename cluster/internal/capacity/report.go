package capacity

import (
	"cmp"
	_ "embed" // report.txt
	"fmt"
	"io"
	"math"
	"text/tabwriter"
	"text/template"
	"time"

	"github.com/flyball-stream/flyball/cluster/tiers"
	"github.com/flyball-stream/flyball/governor/simulate"
)

// A Report is the result of a simulated plan.
type Report struct {
	Policies []Outcome
	Stages   []Utilisation
	// Predictions describe the plan with its own tier, with each measured one and with each value of its sweep. They
	// are empty unless some state misses or the plan has a sweep.
	Predictions []Prediction `json:",omitempty"`
	// Checkpoints has a prediction for each measured tier.
	Checkpoints []CheckpointPrediction `json:",omitempty"`
	// Warnings are reasons to doubt the predictions from measured tiers.
	Warnings []string `json:",omitempty"`
}

// An Outcome describes the flow under one policy, after the warm-up.
type Outcome struct {
	Policy     string
	Throughput float64 // records per second

	// InsideP50 and InsideP99 are the times from reading a record until it leaves the flow. For micro-batches they are
	// the times from the start of a batch's interval until the batch is complete.
	InsideP50, InsideP99 time.Duration
	// ArrivalP99 is the time from the arrival of a record, so that it includes the wait before the source. It is 0 for
	// micro-batches.
	ArrivalP99 time.Duration

	Checkpoint time.Duration // median duration; 0 if none was completed
	Within     float64       // share of the time within the latency goal
	InFlight   int64         // greatest number of bytes in flight
	Stuck      bool          // records were left in the flow at the end
}

// A Utilisation describes how busy the subtasks of a stage are at the given load, without checkpoints.
type Utilisation struct {
	Stage       string
	Rate        float64 // records per second that the load brings; 0 if it is unbounded
	Parallelism int
	Busy        float64 // share of its time that the busiest subtask works
	Enough      int     // parallelism that leaves a third of the time free; 0 if none does
}

// Run simulates the plan under each of its policies.
func (p *Plan) Run() (*Report, error) {
	given := p.Stages
	p, err := p.resolved()
	if err != nil {
		return nil, err
	}
	r := &Report{Stages: p.utilisation()}
	for _, name := range p.Policies {
		o, err := p.run(name)
		if err != nil {
			return nil, err
		}
		r.Policies = append(r.Policies, o)
	}
	if r.Predictions, err = p.predict(given); err != nil {
		return nil, err
	}
	if r.Checkpoints, err = p.predictCheckpoints(); err != nil {
		return nil, err
	}
	r.Warnings = p.warnings(r)
	return r, nil
}

func (p *Plan) run(policy string) (Outcome, error) {
	if p.MicroBatch != nil {
		return p.runMicroBatches(policy)
	}
	r, err := simulate.Run(p.spec(policy))
	if err != nil {
		return Outcome{}, err
	}
	return Outcome{
		Policy: policy, Throughput: r.Throughput,
		InsideP50: r.Inside.P50, InsideP99: r.Inside.P99, ArrivalP99: r.Latency.P99,
		Checkpoint: r.Duration(), Within: r.Within, InFlight: r.InFlightPeak, Stuck: r.Remaining > 0,
	}, nil
}

func (p *Plan) utilisation() (all []Utilisation) {
	load := map[string]float64{}
	for _, s := range p.Stages {
		if s.Load != nil {
			load[s.Name] = s.Load.Rate
		}
	}
	for i, rate := range p.stageRates(load) {
		s := &p.Stages[i]
		work := rate * p.secondsPerRecord(s)
		all = append(all, Utilisation{
			Stage: s.Name, Rate: rate, Parallelism: s.Parallelism,
			Busy: work * busiestShare(s.Hot, s.Parallelism), Enough: enoughSubtasks(work, s.Hot),
		})
	}
	return all
}

// stageRates returns the records per second that each stage receives, or produces if it is a source. SourceRates has
// the rates of the sources.
func (p *Plan) stageRates(sourceRates map[string]float64) (rates []float64) {
	output := map[string]float64{}
	for _, s := range p.Stages {
		rate := sourceRates[s.Name]
		for _, in := range s.Inputs {
			rate += output[in]
		}
		rates = append(rates, rate)
		output[s.Name] = rate * s.selectivity()
	}
	return rates
}

// busiestShare returns the share of a stage's records that its busiest subtask receives: the hot share, which goes only
// to that subtask, and an even share of the rest.
func busiestShare(hot float64, parallelism int) float64 {
	return hot + (1-hot)/float64(parallelism)
}

// comfortable is the greatest share of its time that a task can work before queues grow long.
const comfortable = 0.67

// enoughSubtasks returns the least parallelism at which the busiest subtask works no more than the comfortable share of
// its time. Work is in seconds per second. It returns 0 if the hot share is too much for one subtask.
func enoughSubtasks(work, hot float64) int {
	if work*hot >= comfortable {
		return 0
	}
	return max(1, int(math.Ceil(work*(1-hot)/(comfortable-work*hot))))
}

//go:embed report.txt
var reportText string

// reportTemplate formats a report as tables. Tabs separate their columns.
var reportTemplate = template.Must(template.New("report").Funcs(template.FuncMap{
	"percent": func(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) },
	"mib":     func(bytes int64) string { return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20)) },
	"seconds": tiers.TimeText, "cell": tiers.Cell, "tier": describeTier,
	"brief": func(d time.Duration) time.Duration {
		if d > time.Second {
			return d.Round(10 * time.Millisecond)
		}
		return d.Round(10 * time.Microsecond)
	},
}).Parse(reportText))

// Write writes the report as tables.
func (r *Report) Write(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	return cmp.Or(reportTemplate.Execute(t, r), t.Flush())
}
