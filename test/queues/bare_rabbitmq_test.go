//go:build linux

package queues

import (
	"context"
	"errors"
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"
)

// A rabbitClient has a durable queue for each name.
type rabbitClient struct {
	conn      *amqp.Connection
	channel   *amqp.Channel
	arguments amqp.Table // of its queues
}

func dialRabbitMQ(_ context.Context, address string) (client, error) {
	return connectRabbitMQ(address, nil)
}

func dialQuorumQueues(_ context.Context, address string) (client, error) {
	return connectRabbitMQ(address, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum})
}

func connectRabbitMQ(address string, arguments amqp.Table) (client, error) {
	conn, err := amqp.Dial("amqp://guest:guest@" + address + "/?heartbeat=600")
	if err != nil {
		return nil, err
	}
	channel, err := conn.Channel()
	if err == nil {
		err = channel.Confirm(false)
	}
	if err != nil {
		conn.Close()
	}
	return rabbitClient{conn, channel, arguments}, err
}

func (c rabbitClient) declare(_ context.Context, name string, _ bool) error {
	_, err := c.channel.QueueDeclare(name, true, false, false, false, c.arguments)
	return err
}

func (c rabbitClient) publish(ctx context.Context, name string, messages []message) error {
	var confirmations []*amqp.DeferredConfirmation
	for _, m := range messages {
		p := amqp.Publishing{MessageId: m.ID, Body: m.Body, DeliveryMode: amqp.Persistent, Headers: amqp.Table{}}
		for k, v := range m.Header {
			p.Headers[k] = v
		}
		confirmation, err := c.channel.PublishWithDeferredConfirmWithContext(ctx, "", name, false, false, p)
		if err != nil {
			return err
		}
		confirmations = append(confirmations, confirmation)
	}
	for _, confirmation := range confirmations {
		if ok, err := confirmation.WaitContext(ctx); !ok {
			return errors.Join(errors.New("a message was not confirmed"), err)
		}
	}
	return nil
}

func (c rabbitClient) consume(ctx context.Context, name string, each func(message) bool) error {
	channel, err := c.conn.Channel()
	if err != nil {
		return err
	}
	defer channel.Close()
	if err := channel.Qos(10_000, 0, false); err != nil {
		return err
	}
	deliveries, err := channel.ConsumeWithContext(ctx, name, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for d := range deliveries {
		header := map[string]string{}
		for k, v := range d.Headers {
			header[k] = fmt.Sprint(v)
		}
		more := each(message{ID: d.MessageId, Header: header, Body: d.Body})
		if err := d.Ack(false); err != nil || !more {
			return err
		}
	}
	return amqp.ErrClosed
}

// unacknowledged counts the ready messages, which the others become when their consumer has left.
func (c rabbitClient) unacknowledged(_ context.Context, name string) (int, error) {
	q, err := c.channel.QueueDeclarePassive(name, true, false, false, false, nil)
	if q.Consumers > 0 {
		return -1, err
	}
	return q.Messages, err
}

func (c rabbitClient) remove(_ context.Context, name string) error {
	_, err := c.channel.QueueDelete(name, false, false, false)
	return err
}

func (c rabbitClient) close() { c.conn.Close() }
