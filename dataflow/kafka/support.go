package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// checkBrokers logs in, and returns an error if the brokers lack a request that the sink needs. Without
// InitProducerId, the client would go on without a producer ID and report nothing.
func (w *writing) checkBrokers(ctx context.Context, more ...kgo.Opt) error {
	client, err := w.cluster.connect(more...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	brokers, err := kadm.NewClient(client).ListBrokers(ctx)
	if err != nil {
		if err = clusterError("connect to the brokers", w.cluster, err); w.atLeastOnce && !operator.IsPermanent(err) {
			return nil // the writers wait for the brokers
		}
		return err
	}
	if w.atLeastOnce {
		return nil
	}
	for _, b := range brokers { // the metadata lists a broker for some seconds after it has crashed
		request := kmsg.NewPtrApiVersionsRequest()
		request.ClientSoftwareName, request.ClientSoftwareVersion = "flyball", "unknown" // brokers refuse empty ones
		answer, err := request.RequestWith(ctx, client.Broker(int(b.NodeID)))
		if err == nil && answer.ErrorCode == 0 {
			return w.checkRequests(kversion.FromApiVersionsResponse(answer))
		}
	}
	return nil // Recover asks for a producer in any case
}

// checkRequests returns an error if a broker does not offer the requests for transactions.
func (w *writing) checkRequests(offered *kversion.Versions) error {
	for _, key := range []kmsg.Key{kmsg.FindCoordinator, kmsg.InitProducerID, kmsg.EndTxn} {
		if !offered.HasKey(key.Int16()) {
			return operator.Permanent(fmt.Errorf("the brokers at %s have no transactions: they lack the request %s; %s",
				w.cluster.addresses(), key.Name(), adviseAtLeastOnce()))
		}
	}
	return nil
}

func adviseAtLeastOnce() string {
	return "to write without transactions, and repeat records after a failure, use " +
		remedy.Say("the option kafka.AtLeastOnce in a flow with the guarantee dataflow.AtLeastOnce")
}

// transactionError is clusterError for a request that a service without transactions refuses.
func transactionError(action string, c Cluster, err error) error {
	named := clusterError(action, c, err)
	if isLoginFailure(err) || isDown(err) || isAnyOf(kerr.InvalidTransactionTimeout, context.Canceled)(err) {
		return named
	}
	return fmt.Errorf("%w. The service may offer this user no transactions; %s", named, adviseAtLeastOnce())
}

// initProducer becomes the only producer with a transactional ID, which aborts its open transaction, and returns the
// new epoch. It waits for a coordinator that is slow or being elected, but not for one that closes the connection.
func initProducer(ctx context.Context, client *kgo.Client, id string, timeout time.Duration) (epoch int16, err error) {
	patience, cancel := context.WithTimeout(ctx, failoverTime)
	defer cancel()

	mayPass := func(err error) bool {
		if errors.As(err, new(*kerr.Error)) {
			return isCoordinatorBusy(err)
		}
		if isDown(err) || errors.Is(err, context.DeadlineExceeded) {
			return true
		}
		// The client has no type for a coordinator that has left the metadata.
		return !isUnreachable(err) && !isUnsupported(err) && !isLoginFailure(err)
	}
	err = repeat(patience, mayPass, func() error {
		ctx, cancel := context.WithTimeout(ctx, answerTime)
		defer cancel()
		request := kmsg.NewPtrInitProducerIDRequest()
		request.TransactionalID, request.TransactionTimeoutMillis = &id, int32(timeout.Milliseconds())
		answer, err := request.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		epoch = answer.ProducerEpoch
		return kerr.ErrorForCode(answer.ErrorCode)
	})
	return epoch, err
}

var isCoordinatorBusy = isAnyOf(kerr.ConcurrentTransactions, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator,
	kerr.CoordinatorNotAvailable)

// idempotenceOptions returns the options of a producer without transactions. If the brokers give it no producer ID,
// it sends one request at a time, which keeps the order, and a repeated request may repeat its records.
func (s *sink[T]) idempotenceOptions(ctx context.Context) []kgo.Opt {
	s.mu.Lock()
	wasRefused := s.idempotenceRefused != nil
	s.mu.Unlock()
	if wasRefused {
		return []kgo.Opt{kgo.DisableIdempotentWrite()}
	}

	_, err := advise(ctx, s.cluster, func(ctx context.Context, client *kgo.Client) (int64, error) {
		answer, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, client)
		if err != nil {
			return 0, err
		}
		return answer.ProducerID, kerr.ErrorForCode(answer.ErrorCode)
	})
	if err == nil || isDown(err) || isLoginFailure(err) {
		return nil
	}
	s.currentSite().log().Info("writes without idempotence, because the brokers give no producer ID", "err", err)
	return []kgo.Opt{kgo.DisableIdempotentWrite()}
}

// giveUpIdempotence reports whether a batch may have been refused for its producer ID, which some services hand out
// but do not take. Later attempts then write without one.
func (s *sink[T]) giveUpIdempotence(err error) bool {
	mayBeCause := errors.Is(err, kerr.ClusterAuthorizationFailed) ||
		errors.Is(err, kerr.UnsupportedForMessageFormat) && s.compression == kgo.NoCompression()
	if !s.atLeastOnce || !mayBeCause {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.idempotenceRefused == nil {
		s.idempotenceRefused = s.outage
	}
	return s.idempotenceRefused == s.outage
}

// isFormatError reports whether a broker may have refused a batch for its codec or its transaction. Services differ
// in their codes for these.
var isFormatError = isAnyOf(kerr.UnsupportedCompressionType, kerr.UnsupportedForMessageFormat, kerr.InvalidRequest,
	kerr.InvalidRecord, kerr.CorruptMessage, kerr.UnknownServerError)

// explainFormat adds the options that may help to the error of a batch.
func (w *writing) explainFormat(err error) error {
	if isFormatError(err) && w.compression != kgo.NoCompression() {
		err = fmt.Errorf("%w. The service may not take this compression; choose none or gzip with the %s", err,
			remedy.Say("option kafka.Compression"))
	}
	if !w.atLeastOnce && (isUnsupported(err) || isAnyOf(kerr.UnsupportedForMessageFormat, kerr.InvalidRequest)(err)) {
		err = fmt.Errorf("%w. The service may have no transactions; %s", err, adviseAtLeastOnce())
	}
	if errors.Is(err, kerr.UnsupportedCompressionType) || errors.Is(err, kerr.UnsupportedForMessageFormat) {
		return operator.Permanent(err)
	}
	return err
}
