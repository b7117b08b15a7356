package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// checkEpochs returns the error with which the brokers refuse OffsetForLeaderEpoch, or nil. The client sends that
// request after a restart or a change of leader, to detect a truncated log, and fetches nothing until it succeeds.
func checkEpochs(ctx context.Context, c Cluster, topics kadm.TopicDetails) error {
	var request kadm.OffsetForLeaderEpochRequest
	topics.EachPartition(func(p kadm.PartitionDetail) {
		if len(request) == 0 && p.Leader >= 0 {
			request.Add(p.Topic, p.Partition, p.LeaderEpoch)
		}
	})
	if len(request) == 0 {
		return nil
	}

	_, err := advise(ctx, c, func(ctx context.Context, client *kgo.Client) (kadm.OffsetsForLeaderEpochs, error) {
		ends, err := kadm.NewClient(client).OffsetForLeaderEpoch(ctx, request)
		if err == nil && len(ends) == 0 {
			err = errors.New("the answer is empty")
		}
		for _, partitions := range ends {
			for _, p := range partitions {
				err = p.Err
			}
		}
		return ends, err
	})
	isElection := isAnyOf(kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.FencedLeaderEpoch,
		kerr.UnknownLeaderEpoch)
	if isElection(err) || isDown(err) || isLoginFailure(err) {
		return nil
	}
	return err
}

// consumerVersions returns the requests that the client of a consumer may send.
func consumerVersions(lacksEpochs bool) *kversion.Versions {
	versions := kversion.Stable()
	if lacksEpochs {
		versions.SetMaxKeyVersion(kmsg.OffsetForLeaderEpoch.Int16(), -1)
	}
	return versions
}
