//go:build linux

package queues

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/flyball-stream/flyball/test/kit/broker"
)

// A redisClient has a stream for each name. The fields of an entry other than its body are its header.
type redisClient struct{ db *redis.Client }

const redisBody, redisID = "data", "message-id"

func dialRedis(ctx context.Context, address string) (client, error) {
	db := redis.NewClient(&redis.Options{Addr: address, PoolSize: 1, MaxRetries: -1, ReadTimeout: 3 * time.Minute})
	err := db.Ping(ctx).Err()
	if err != nil {
		db.Close()
	}
	return redisClient{db}, err
}

// A replicatedRedisClient also waits until the replica has its messages, unless that is down.
type replicatedRedisClient struct{ redisClient }

// dialSentinel connects to the primary that a Sentinel names.
func dialSentinel(ctx context.Context, address string) (client, error) {
	sentinel := redis.NewSentinelClient(&redis.Options{Addr: address, MaxRetries: -1, DialerRetries: 1})
	defer sentinel.Close()
	primary, err := sentinel.GetMasterAddrByName(ctx, broker.MasterName).Result()
	if err != nil {
		return nil, err
	}
	c, err := dialRedis(ctx, net.JoinHostPort(primary[0], primary[1]))
	return replicatedRedisClient{c.(redisClient)}, err
}

func (c replicatedRedisClient) publish(ctx context.Context, name string, messages []message) error {
	if err := c.redisClient.publish(ctx, name, messages); err != nil {
		return err
	}
	info, err := c.db.Info(ctx, "replication").Result()
	if err != nil {
		return err
	}
	return c.db.Do(ctx, "WAIT", strings.Count(info, "state=online"), 0).Err()
}

func (c redisClient) declare(ctx context.Context, name string, isForFlow bool) error {
	if err := c.db.XGroupCreateMkStream(ctx, name, durable, "0").Err(); err != nil || !isForFlow {
		return err
	}
	return c.db.XGroupDestroy(ctx, name, durable).Err() // the flow makes its own
}

func (c redisClient) publish(ctx context.Context, name string, messages []message) error {
	pipe := c.db.Pipeline()
	for _, m := range messages {
		fields := []any{redisBody, m.Body, redisID, m.ID}
		for k, v := range m.Header {
			fields = append(fields, k, v)
		}
		pipe.XAdd(ctx, &redis.XAddArgs{Stream: name, Values: fields})
	}
	_, err := pipe.Exec(ctx)
	return err
}

func (c redisClient) consume(ctx context.Context, name string, each func(message) bool) error {
	request := &redis.XReadGroupArgs{Group: durable, Consumer: "bare", Streams: []string{name, ">"}, Count: 1000}
	for more := true; more; {
		streams, err := c.db.XReadGroup(ctx, request).Result()
		if err != nil {
			return err
		}
		var ids []string
		for _, entry := range streams[0].Messages {
			ids = append(ids, entry.ID)
			more = more && each(messageOfEntry(entry))
		}
		if err := c.db.XAck(ctx, name, durable, ids...).Err(); err != nil {
			return err
		}
	}
	return nil
}

func messageOfEntry(entry redis.XMessage) message {
	m := message{Header: map[string]string{}}
	for k, v := range entry.Values {
		switch text, _ := v.(string); k {
		case redisBody:
			m.Body = []byte(text)
		case redisID:
			m.ID = text
		default:
			m.Header[k] = text
		}
	}
	return m
}

func (c redisClient) unacknowledged(ctx context.Context, name string) (int, error) {
	groups, err := c.db.XInfoGroups(ctx, name).Result()
	if err != nil {
		return 0, err
	}
	if len(groups) != 1 {
		return 0, fmt.Errorf("the stream has %d groups, want 1", len(groups))
	}
	return int(groups[0].Pending + groups[0].Lag), nil
}

func (c redisClient) remove(ctx context.Context, name string) error { return c.db.Del(ctx, name).Err() }
func (c redisClient) close()                                        { c.db.Close() }
