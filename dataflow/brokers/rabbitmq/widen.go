package rabbitmq

import "context"

// A widener is the consumer of a queue that counts deliveries. It implements [queue.Widener].
//
// The prefetch of a subscription cannot change, so it is replaced. Its messages stay with the channel, and none is
// returned. Each way to replace it harms some queues:
//
//   - To cancel first deletes an auto-delete queue, and lets a queue with x-single-active-consumer turn to a consumer
//     that waits. The count of consumers leaves that one out.
//   - To subscribe first needs another tag. If a node dies, a quorum queue without x-single-active-consumer keeps the
//     messages of a cancelled tag until the node is back.
//
// So the first call subscribes first, and sees whether the queue serves both subscriptions. If it does, the first one
// stays until its one message is acknowledged, and later calls cancel first and keep the tag.
type widener struct {
	*consumer
	number    int32 // of the latest subscription
	keepsTag  bool
	isOverlap bool // the first subscription has yet to be cancelled
}

// Widen replaces the subscription.
func (w *widener) Widen(ctx context.Context, window int) error {
	return w.do(ctx, func() error {
		w.mu.Lock() // forward must find the next subscription when this one ends
		defer w.mu.Unlock()
		if w.keepsTag {
			return w.cause(w.cancelFirst(window))
		}
		return w.cause(w.subscribeFirst(window))
	})
}

// cancelFirst keeps the tag, so a quorum queue takes both subscriptions for one consumer.
func (w *widener) cancelFirst(window int) error {
	if err := w.channel.Cancel(w.tagOf(w.number), false); err != nil {
		return err
	}
	return w.consume(window, w.number, false)
}

// subscribeFirst raises the priority, which overtakes consumers that wait.
func (w *widener) subscribeFirst(window int) error {
	before, err := w.queue.inspect(w.connection)
	if err != nil {
		return err
	}
	old := w.latest
	w.number++
	if err := w.consume(window, w.number, false); err != nil {
		return err
	}
	after, err := w.queue.inspect(w.connection)
	if err != nil {
		return err
	}
	if w.number == 1 && w.queueType == quorumType && after.Consumers > before.Consumers {
		w.keepsTag, w.isOverlap = true, true
		close(old.spent)
		return nil
	}
	return w.channel.Cancel(w.tagOf(w.number-1), false)
}

// Acknowledge cancels the first subscription before that gets room for another message.
func (w *widener) Acknowledge(ctx context.Context, receipts []any) error {
	if w.isOverlap {
		w.isOverlap = false
		if err := w.do(ctx, func() error { return w.cause(w.channel.Cancel(w.tagOf(0), false)) }); err != nil {
			return err
		}
	}
	return w.consumer.Acknowledge(ctx, receipts)
}
