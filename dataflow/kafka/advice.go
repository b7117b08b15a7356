package kafka

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// adviceTime is how long a broker may take to answer an advisory request.
	adviceTime = answerTime / 2
	// adviceRetryTime is how long an advisory request is repeated after errors that may pass.
	adviceRetryTime = 500 * time.Millisecond
)

// advise sends an advisory request; the package comment lists them. Hosted services refuse these with any error code,
// omit them from their API versions, close the connection, or do not answer. So the caller must take each error for
// "unknown".
//
// The request has a separate client. Answers on a connection come in order, so a missing one would block the
// requests behind it, and a closed connection would be reported as an outage.
func advise[T any](
	ctx context.Context, c Cluster, request func(context.Context, *kgo.Client) (T, error),
) (answer T, err error) {
	client, err := c.connect(fewRetries()...)
	if err != nil {
		return answer, err
	}
	defer client.Close()

	// A slow login must not use up the time for the answer.
	connecting, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if _, err := kadm.NewClient(client).ListBrokers(connecting); err != nil {
		return answer, err
	}

	ctx, cancel = context.WithTimeout(ctx, adviceTime)
	defer cancel()
	patience, cancel := context.WithTimeout(ctx, adviceRetryTime)
	defer cancel()
	err = repeat(patience, func(err error) bool { return !isRefusal(err) }, func() (err error) {
		answer, err = request(ctx, client)
		return err
	})
	return answer, err
}

// fewRetries returns the options of a client that tries a few brokers, and leaves further repetitions to its caller.
func fewRetries() []kgo.Opt {
	return []kgo.Opt{
		kgo.RequestRetries(3), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
	}
}

// isRefusal reports whether a broker lacks a request, or has answered it with an error that does not pass.
func isRefusal(err error) bool {
	code, ok := errors.AsType[*kerr.Error](err)
	return ok && !code.Retriable || isUnsupported(err)
}

// isUnsupported reports whether a broker lacks a request. The client has no exported type for that.
func isUnsupported(err error) bool {
	return errors.Is(err, kerr.UnsupportedVersion) || err != nil && strings.Contains(err.Error(), "broker is too old")
}

// isDown reports whether a broker has accepted no connection, which says nothing about the request.
func isDown(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// askTopicConfig returns the configuration of a topic. The request is advisory.
func askTopicConfig(ctx context.Context, c Cluster, topic string) ([]kadm.Config, error) {
	return advise(ctx, c, func(ctx context.Context, client *kgo.Client) ([]kadm.Config, error) {
		all, err := kadm.NewClient(client).DescribeTopicConfigs(ctx, topic)
		if err != nil || len(all) == 0 {
			return nil, err
		}
		return all[0].Configs, all[0].Err
	})
}
