package kafka

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// checkTimeout returns an error if the brokers do not allow the timeout, or if it is too short for
// the checkpoint interval. If they do not tell their limit, they refuse the producer of Recover.
func (w *writing) checkTimeout(ctx context.Context, interval time.Duration) error {
	most, err := advise(ctx, w.cluster, maxTransactionTimeout)
	switch {
	case err != nil || most <= 0 || w.timeout <= most && 2*interval <= most:
		return nil
	case w.timeout > most:
		return operator.Permanent(fmt.Errorf(remedy.Say("kafka.Timeout")+" is %v, and the brokers at %s allow "+
			"transactions of up to %v (transaction.max.timeout.ms); use a shorter timeout or raise the limit",
			w.timeout, w.cluster.addresses(), most))
	}

	return operator.Permanent(fmt.Errorf("the checkpoint interval is %v, which takes transactions of %v ("+
		remedy.Say("kafka.Timeout")+"), and the brokers at %s allow up to %v (transaction.max.timeout.ms); use a "+
		"shorter interval or raise the limit", interval, 2*interval, w.cluster.addresses(), most))
}

// maxTransactionTimeout returns the longest timeout that brokers allow, or 0 if they do not
// tell it. It asks one broker after the other, because the metadata lists a broker for some seconds
// after it has crashed.
func maxTransactionTimeout(ctx context.Context, client *kgo.Client) (most time.Duration, err error) {
	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	for _, b := range brokers {
		if most, err = askMaxTimeout(ctx, client, b.NodeID); err == nil {
			break
		}
	}
	return most, err
}

// askMaxTimeout is maxTransactionTimeout for one broker. It does not repeat the request.
func askMaxTimeout(ctx context.Context, client *kgo.Client, broker int32) (time.Duration, error) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: fmt.Sprint(broker),
		ConfigNames: []string{"transaction.max.timeout.ms"},
	}}
	answer, err := request.RequestWith(ctx, client.Broker(int(broker)))
	if err != nil {
		return 0, err
	}
	for _, r := range answer.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return 0, err
		}
		for _, c := range r.Configs {
			if c.Name == "transaction.max.timeout.ms" && c.Value != nil {
				n, err := strconv.ParseInt(*c.Value, 10, 64)
				return millis(n), err
			}
		}
	}
	return 0, nil
}
