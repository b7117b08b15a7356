package simulate

import (
	"time"

	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/credit"
)

// build creates the tasks and channels.
func (s *simulation) build() {
	stages := s.spec.Flow.Stages
	byStage := make([][]*task, len(stages))
	inputs := make([][]int, len(stages))
	channels := 0

	for i := range stages {
		stage := &stages[i]
		inputs[i] = stage.Inputs
		for range max(1, stage.Parallelism) {
			byStage[i] = append(byStage[i], s.newTask(stage))
		}
		for _, in := range stage.Inputs {
			channels += s.connect(byStage[in], byStage[i], stage.Forward)
		}
	}

	hops := governor.Hops(inputs)
	for i, tasks := range byStage {
		for _, t := range tasks {
			t.blockedItems = make([]queue[item], len(t.inputs))
			t.blocked = make([]bool, len(t.inputs))
			t.remainders = make([]float64, len(t.outputs))
			t.counts.outputs = make([]int64, len(t.outputs))
			t.policy = s.spec.Policy(Place{Task: t.id, Hops: hops[i], Channels: channels})
		}
	}
}

func (s *simulation) newTask(stage *Stage) *task {
	t := &task{id: len(s.tasks), stage: stage}
	if len(stage.Inputs) == 0 {
		t.source = &source{load: stage.Load, share: 1 / float64(max(1, stage.Parallelism))}
	}
	if stage.State.Misses > 0 {
		s.missingTasks++
	}
	s.tasks = append(s.tasks, t)
	return t
}

// connect connects two stages and returns the number of channels.
func (s *simulation) connect(from, to []*task, forward bool) (channels int) {
	for i, up := range from {
		var output []*channel
		for j, down := range to {
			if forward && i != j {
				continue
			}
			ch := &channel{
				from: up, to: down, index: len(down.inputs), account: credit.NewAccount(s.spec.Window), weight: 1,
			}
			down.inputs = append(down.inputs, ch)
			output = append(output, ch)
			channels++
		}
		up.outputs, up.channels = append(up.outputs, output), append(up.channels, output...)
	}
	return channels
}

// updateWeights sets the shares of an output that its channels get at the time now.
func updateWeights(channels []*channel, now time.Duration) {
	if len(channels) == 1 {
		return
	}
	stage := channels[0].to.stage
	hot := stage.Hot
	if stage.HotAt > 0 && now >= stage.HotAt {
		hot = stage.HotThen
	}
	for i, ch := range channels {
		ch.weight = (1 - hot) / float64(len(channels))
		if i == 0 {
			ch.weight += hot
		}
	}
}
