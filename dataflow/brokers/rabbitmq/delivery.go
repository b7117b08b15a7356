package rabbitmq

import (
	"encoding/json"
	"fmt"
	"math/big"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/flyball-stream/flyball/dataflow/queue"
)

func deliveryOf(d *amqp.Delivery) queue.Delivery {
	out := queue.Delivery{
		ID: d.MessageId, Topic: d.RoutingKey, Time: d.Timestamp, Redelivered: d.Redelivered, Body: d.Body,
		Receipt: d.DeliveryTag,
	}
	set := func(name, value string) {
		if out.Header == nil {
			out.Header = map[string]string{}
		}
		out.Header[name] = value
	}
	for _, p := range [...]struct{ name, value string }{
		{"content-type", d.ContentType}, {"content-encoding", d.ContentEncoding}, {"correlation-id", d.CorrelationId},
		{"reply-to", d.ReplyTo}, {"type", d.Type}, {"user-id", d.UserId}, {"app-id", d.AppId},
	} {
		if p.value != "" {
			set(p.name, p.value)
		}
	}
	for name, value := range d.Headers {
		if ms, ok := value.(int64); ok && name == timeHeader {
			out.Time = time.UnixMilli(ms)
		} else {
			set(name, textOf(value))
		}
	}
	return out
}

// textOf returns the value of a header as text.
func textOf(value any) string {
	switch v := plain(value).(type) {
	case nil:
		return ""
	case string:
		return v
	case map[string]any, []any:
		if text, err := json.Marshal(v); err == nil { // it fails for NaN
			return string(text)
		}
	case json.Number:
		return string(v)
	}
	return fmt.Sprint(value)
}

// plain replaces the types of AMQP by those of JSON.
func plain(value any) any {
	switch v := value.(type) {
	case []byte:
		return string(v)
	case time.Time:
		return v.UTC().Format(time.RFC3339)
	case amqp.Decimal:
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(v.Scale)), nil)
		return json.Number(new(big.Rat).SetFrac(big.NewInt(int64(v.Value)), unit).FloatString(int(v.Scale)))
	case amqp.Table:
		members := make(map[string]any, len(v))
		for name, member := range v {
			members[name] = plain(member)
		}
		return members
	case []any:
		elements := make([]any, len(v))
		for i, element := range v {
			elements[i] = plain(element)
		}
		return elements
	}
	return value
}
