package nats

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// This file creates the consumers through which a source reads by sequence.

// consumerLife is how long the server keeps a consumer without requests.
const consumerLife = time.Minute

// The codes of the server for filters that it does not take.
const (
	codeFilterNotSubset    jetstream.ErrorCode = 10093
	codeOverlappingFilters jetstream.ErrorCode = 10138
)

// createFiltered creates a consumer with the narrowest filters that the server takes. NATS 2.9 takes only one, which
// must fit the stream's subjects, and no version takes several that overlap.
func createFiltered(
	ctx context.Context, c *conn, stream *jetstream.StreamInfo, config jetstream.ConsumerConfig, filters []string,
) (*jetstream.ConsumerInfo, error) {
	if len(filters) > 1 {
		several := config
		several.FilterSubjects = filters
		info, err := createConsumer(ctx, c, stream, several)
		if !errors.Is(err, jetstream.ErrConsumerMultipleFilterSubjectsNotSupported) &&
			!hasCode(err, codeOverlappingFilters) {
			return info, err
		}
	}
	if len(filters) > 0 {
		one := config
		one.FilterSubject = enclose(filters)
		if info, err := createConsumer(ctx, c, stream, one); !hasCode(err, codeFilterNotSubset) {
			return info, err
		}
	}
	return createConsumer(ctx, c, stream, config)
}

// createConsumer creates a consumer in memory that takes no acknowledgements.
//
// A cluster puts it on any server of the stream, even on one that has just died. So the first tries are short.
func createConsumer(
	ctx context.Context, c *conn, stream *jetstream.StreamInfo, config jetstream.ConsumerConfig,
) (*jetstream.ConsumerInfo, error) {
	for range 2 * (stream.Config.Replicas - 1) {
		hasty, cancel := context.WithTimeout(ctx, hastyTime)
		info, err := createOnce(hasty, c, stream, config)
		isLate := err != nil && hasty.Err() != nil && ctx.Err() == nil
		cancel()
		if !isLate {
			return info, err
		}
	}
	return createOnce(ctx, c, stream, config)
}

func createOnce(
	ctx context.Context, c *conn, stream *jetstream.StreamInfo, config jetstream.ConsumerConfig,
) (*jetstream.ConsumerInfo, error) {
	config.Name, config.AckPolicy = "flyball-"+rand.Text(), jetstream.AckNonePolicy
	config.MemoryStorage, config.Replicas, config.InactiveThreshold = true, 1, consumerLife
	if limit := stream.Config.ConsumerLimits.InactiveThreshold; limit > 0 {
		config.InactiveThreshold = min(limit, consumerLife)
	}
	consumer, err := ask(ctx, c, func(ctx context.Context) (jetstream.Consumer, error) {
		return c.js.CreateConsumer(ctx, stream.Config.Name, config)
	})
	switch {
	case errors.Is(err, jetstream.ErrConsumerMultipleFilterSubjectsNotSupported): // it was made without filters
		_, _ = ask(ctx, c, func(ctx context.Context) (any, error) {
			return nil, c.js.DeleteConsumer(ctx, stream.Config.Name, config.Name)
		})
		return nil, err
	case errors.Is(err, jetstream.ErrMaximumConsumersLimit):
		return nil, fmt.Errorf("%w; raise max_consumers of the stream or the account", err)
	case err != nil:
		deleteConsumer(c, stream.Config.Name, config.Name) // only the answer may be missing
		return nil, err
	}
	return consumer.CachedInfo(), nil
}

// deleteConsumer does not wait for the answer, since the server also removes a consumer by itself.
func deleteConsumer(c *conn, stream, name string) {
	_ = c.nc.PublishRequest(c.api+".CONSUMER.DELETE."+stream+"."+name, c.nc.NewInbox(), nil)
}

// tryConsumer creates a consumer and asks it for a message, so that a first start fails without these permissions.
func tryConsumer(ctx context.Context, c *conn, stream *jetstream.StreamInfo, filters []string) error {
	config := jetstream.ConsumerConfig{DeliverPolicy: jetstream.DeliverNewPolicy}
	info, err := createFiltered(ctx, c, stream, config, filters)
	if err != nil {
		return err
	}
	defer deleteConsumer(c, info.Stream, info.Name)
	_, err = ask(ctx, c, func(ctx context.Context) (*nats.Msg, error) {
		return c.nc.RequestWithContext(ctx, c.pullSubject(info.Stream, info.Name), []byte(`{"no_wait":true}`))
	})
	return err
}
