//go:build linux

package queues

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A natsClient has a stream with one subject for each name.
type natsClient struct {
	js        jetstream.JetStream
	replicas  int // of its streams, or 0 for the default
	retention jetstream.RetentionPolicy
}

// A natsQueueClient reads each stream through a durable consumer.
type natsQueueClient struct{ natsClient }

const durable = "reader"

func connectNATS(ctx context.Context, address string) (natsClient, error) {
	conn, err := nats.Connect("nats://"+address, nats.NoReconnect(), nats.Timeout(time.Minute))
	if err != nil {
		return natsClient{}, err
	}
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	if err == nil {
		_, err = js.AccountInfo(ctx)
	}
	if err != nil {
		conn.Close()
	}
	return natsClient{js: js}, err
}

func dialNATS(ctx context.Context, address string) (client, error) { return connectNATS(ctx, address) }

func dialNATSQueue(ctx context.Context, address string) (client, error) {
	c, err := connectNATS(ctx, address)
	return natsQueueClient{c}, err
}

func dialReplicatedNATS(ctx context.Context, address string) (client, error) {
	c, err := connectNATS(ctx, address)
	c.replicas = 3
	return c, err
}

func dialReplicatedNATSQueue(ctx context.Context, address string) (client, error) {
	c, err := connectNATS(ctx, address)
	c.replicas, c.retention = 3, jetstream.WorkQueuePolicy
	return natsQueueClient{c}, err
}

func (c natsClient) declare(ctx context.Context, name string, _ bool) error {
	_, err := c.js.CreateStream(ctx, jetstream.StreamConfig{
		Name: name, Subjects: []string{name}, Duplicates: time.Hour, Replicas: c.replicas, Retention: c.retention,
	})
	return err
}

func (c natsClient) publish(ctx context.Context, name string, messages []message) error {
	var futures []jetstream.PubAckFuture
	for _, m := range messages {
		header := nats.Header{}
		for k, v := range m.Header {
			header.Set(k, v)
		}
		f, err := c.js.PublishMsgAsync(&nats.Msg{Subject: name, Header: header, Data: m.Body}, jetstream.WithMsgID(m.ID))
		if err != nil {
			return err
		}
		futures = append(futures, f)
	}
	for _, f := range futures {
		select {
		case <-f.Ok():
		case err := <-f.Err():
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

func (c natsClient) consume(ctx context.Context, name string, each func(message) bool) error {
	consumer, err := c.js.OrderedConsumer(ctx, name, jetstream.OrderedConsumerConfig{})
	if err != nil {
		return err
	}
	return pull(ctx, consumer, func(jetstream.Msg) error { return nil }, each)
}

func pull(ctx context.Context, from jetstream.Consumer, ack func(jetstream.Msg) error, each func(message) bool) error {
	messages, err := from.Messages(jetstream.PullMaxMessages(2000))
	if err != nil {
		return err
	}
	defer messages.Stop()
	defer context.AfterFunc(ctx, messages.Stop)()
	for more := true; more; {
		m, err := messages.Next()
		if err != nil {
			return err
		}
		header := firstValues(m.Headers())
		more = each(message{ID: header[jetstream.MsgIDHeader], Header: header, Body: m.Data()})
		if err := ack(m); err != nil {
			return err
		}
	}
	return nil
}

func firstValues(header map[string][]string) map[string]string {
	first := make(map[string]string, len(header))
	for name, values := range header {
		first[name] = values[0]
	}
	return first
}

func (c natsClient) remove(ctx context.Context, name string) error {
	return c.js.DeleteStream(ctx, name)
}
func (c natsClient) close() { c.js.Conn().Close() }

func (c natsQueueClient) declare(ctx context.Context, name string, isForFlow bool) error {
	if err := c.natsClient.declare(ctx, name, isForFlow); err != nil {
		return err
	}
	return c.setLease(ctx, name, time.Minute)
}

func (c natsQueueClient) setLease(ctx context.Context, name string, lease time.Duration) error {
	config := jetstream.ConsumerConfig{Durable: durable, AckWait: lease, MaxAckPending: 10_000}
	_, err := c.js.CreateOrUpdateConsumer(ctx, name, config)
	return err
}

func (c natsQueueClient) consume(ctx context.Context, name string, each func(message) bool) error {
	consumer, err := c.js.Consumer(ctx, name, durable)
	if err != nil {
		return err
	}
	return pull(ctx, consumer, jetstream.Msg.Ack, each)
}

func (c natsQueueClient) unacknowledged(ctx context.Context, name string) (int, error) {
	consumer, err := c.js.Consumer(ctx, name, durable)
	if err != nil {
		return 0, err
	}
	info := consumer.CachedInfo()
	return int(info.NumPending) + info.NumAckPending, nil
}
