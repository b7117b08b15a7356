package queue

import (
	"log/slog"
	"strconv"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/internal/services"
	"github.com/flyball-stream/flyball/dataflow/plan"
)

// dropRepeats adds the steps of [Deduplicate]. All messages have one key, because keys by ID would mix up their order.
func dropRepeats[T any](
	all dataflow.Stream[Message[T]], source *plan.Step, within time.Duration,
) dataflow.Stream[Message[T]] {
	keyed := dataflow.KeyBy(all, source.Name+"-ids", func(Message[T]) int { return 0 })
	newDeduper := func() *deduper[T] { return &deduper[T]{ids: newSeenIDs(within)} }
	return dataflow.Process(keyed, source.Name+"-once", newDeduper, services.FollowAliases(source, "-once"))
}

type deduper[T any] struct {
	ids       dataflow.MapState[string, bool]
	hasWarned bool
}

// Process emits m unless an earlier message had its topic and ID.
func (d *deduper[T]) Process(c *dataflow.Context[int, Message[T]], m Message[T]) error {
	isNew, err := markSeen(d.ids, c, m.Topic, m.ID)
	if err != nil {
		return err
	}
	if !isNew {
		c.Count("duplicates", 1)
		return nil
	}
	if m.Redelivered && c.Time().Before(c.Watermark()) {
		c.Count("redelivered_late", 1)
		if !d.hasWarned {
			d.hasWarned = true
			warnOfLateRedelivery(c.Logger(), c.Watermark().Sub(c.Time()))
		}
	}
	c.Emit(m)
	return nil
}

//go:noinline
func newSeenIDs(within time.Duration) dataflow.MapState[string, bool] {
	return dataflow.NewMapState[string, bool]("ids", dataflow.ProcessingTTL(within))
}

//go:noinline
func markSeen(ids dataflow.MapState[string, bool], c dataflow.Scope, topic, id string) (isNew bool, err error) {
	key := strconv.Itoa(len(topic)) + ":" + topic + id
	if _, isKnown, err := ids.Get(c, key); isKnown || err != nil {
		return false, err
	}
	return true, ids.Put(c, key, true)
}

//go:noinline
func warnOfLateRedelivery(log *slog.Logger, behind time.Duration) {
	log.Warn("a message that is no duplicate was delivered again behind the watermark, and may be late for windows; "+
		"allow more disorder in event time, and let no other consumer read the queue", "behind", behind)
}
