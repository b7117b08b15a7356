package kafka

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
)

// Recover aborts transactions that earlier attempts have left open, and fences their producers.
func (s *sink[T]) Recover(ctx context.Context, r operator.Recovery) error {
	s.mu.Lock()
	clear(s.prepared)
	clear(s.healed) // the engine has committed all transactions of the checkpoint
	s.mu.Unlock()

	client, err := s.cluster.connect(append(fewRetries(), kgo.WithHooks(s.currentOutage()))...)
	if err != nil {
		return err
	}
	defer client.Close()

	if s.atLeastOnce {
		// An earlier run may have used transactions, which would block consumers until their timeout. This
		// sink must also work with brokers and users that have none.
		ctx, cancel := context.WithTimeout(ctx, answerTime)
		defer cancel()
		if err := s.abortAbandoned(ctx, client, r, ""); err != nil {
			s.currentSite().log().Info("could not look for open transactions of earlier runs", "err", err)
		}
		return nil
	}

	if s.topic != "" {
		if _, err := describeTopic(ctx, kadm.NewClient(client), s.cluster, s.topic); err != nil {
			return err
		}
	}
	// Before anything is written, this shows whether the user gets transactions with the prefix and the timeout.
	probe := s.cluster.prefix() + stepPath(r.State, r.Step) + "probe"
	if _, err := initProducer(ctx, client, probe, s.timeout); err != nil {
		return transactionError("create a transactional producer", s.cluster, err)
	}
	return s.abortAbandoned(ctx, client, r, probe)
}

// abortAbandoned fences the producers of earlier attempts, whatever prefix their IDs have. Probe is
// empty, or an ID that exists. A listing without it is filtered, and counts as refused.
func (s *sink[T]) abortAbandoned(ctx context.Context, client *kgo.Client, r operator.Recovery, probe string) error {
	var paths []string
	for _, step := range append([]string{r.Step}, s.aliases...) {
		paths = append(paths, stepPath(r.State, step))
	}
	listed, err := listTransactions(ctx, s.cluster, ".*"+regexp.QuoteMeta(r.State)+".*")
	if _, ok := listed[probe]; err != nil || probe != "" && !ok {
		s.currentSite().log().Info("the brokers do not list transactions", "err", err)
		return s.sweepAbandoned(ctx, client, r, paths)
	}

	for _, path := range paths {
		for _, t := range abandonedTransactions(listed, path, r.Generation) {
			if _, err := s.fence(ctx, client, t.TxnID); err != nil {
				return err
			}
		}
	}
	return nil
}

// sweepAbandoned is abortAbandoned without a listing.
func (s *sink[T]) sweepAbandoned(ctx context.Context, client *kgo.Client, r operator.Recovery, paths []string) error {
	s.mu.Lock()
	attempt, at := s.attempt, s.site
	s.mu.Unlock()
	var known []string
	if id := s.currentLedger().opened(); id != "" {
		known = append(known, id)
	}
	for _, b := range r.Tokens {
		if k, err := parseToken(b); err == nil {
			known = append(known, k.ID)
		}
	}
	if s.atLeastOnce && len(known) == 0 {
		return nil
	}

	// The first epoch of an ID is 0 in Kafka, but the protocol does not promise that.
	first, err := s.fence(ctx, client, s.cluster.prefix()+paths[0]+"new-"+rand.Text())
	if err != nil {
		return err
	}
	fence := func(id string) (int, error) {
		epoch, err := s.fence(ctx, client, id)
		return int(epoch) - int(first), err
	}
	for _, path := range paths {
		x := sweep{prefix: s.cluster.prefix(), path: path, present: cmp.Or(r.Generation, at.Generation), fence: fence}
		for _, id := range known {
			x.learn(id)
		}
		if err := x.run(); err != nil {
			return err
		}
	}
	if s.topic != "" && attempt != nil {
		watchLeftovers(attempt, at, s.cluster.Topic(s.topic), stuckAfter)
	}
	return nil
}

// listTransactions returns the transactions whose IDs match a pattern. Brokers before Kafka 4.1 return
// all. The request is advisory, but it needs an answer of each broker, so it waits until one that has
// crashed is replaced.
func listTransactions(ctx context.Context, c Cluster, pattern string) (all kadm.ListedTransactions, err error) {
	ctx, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()

	err = repeat(ctx, isDown, func() (err error) {
		all, err = advise(ctx, c, func(ctx context.Context, client *kgo.Client) (kadm.ListedTransactions, error) {
			return kadm.NewClient(client).ListTransactionsByTxPattern(ctx, nil, nil, pattern)
		})
		return err
	})
	return all, err
}

// abandonedTransactions returns the open transactions of earlier attempts. It also returns all
// transactions of the last attempt before the current one, because its process may still run and
// open them again. That attempt has fenced the producers of those before it.
func abandonedTransactions(
	listed kadm.ListedTransactions, path string, present uint64,
) (abandoned []kadm.ListedTransaction) {
	last := uint64(0)
	earlier := func(t kadm.ListedTransaction) (uint64, bool) {
		generation, ok := generationOf(t.TxnID, path)
		return generation, ok && (present == 0 || generation < present)
	}

	for _, t := range listed {
		if generation, ok := earlier(t); ok {
			last = max(last, generation)
		}
	}

	for _, t := range listed.Sorted() {
		if generation, ok := earlier(t); ok && (generation == last || t.State == "Ongoing") {
			abandoned = append(abandoned, t)
		}
	}
	return abandoned
}

// generationOf returns the generation in a transactional ID of the step with a path, see stepPath.
func generationOf(id, path string) (uint64, bool) {
	_, rest, ok := strings.Cut(id, path)
	if !ok {
		return 0, false
	}
	number, _, _ := strings.Cut(rest, "/")
	generation, err := strconv.ParseUint(number, 10, 64)
	return generation, err == nil
}

// fence aborts a transaction by creating a producer with the same ID. The old producer can then not
// write any more. It returns the new epoch.
func (s *sink[T]) fence(ctx context.Context, client *kgo.Client, id string) (epoch int16, err error) {
	if epoch, err = initProducer(ctx, client, id, min(s.timeout, time.Minute)); err != nil {
		if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) && !strings.HasPrefix(id, s.cluster.prefix()) {
			return 0, operator.Permanent(fmt.Errorf("abort transaction %s at %s: %w; allow the user to use the "+
				"earlier prefix, too, for one run (ACL)", id, s.cluster.addresses(), err))
		}
		return 0, clusterError("abort transaction "+id, s.cluster, err)
	}
	return epoch, nil
}
