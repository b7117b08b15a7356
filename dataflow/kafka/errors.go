package kafka

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// permanentErrors are errors that another attempt would get again, each with a remedy.
var permanentErrors = []struct {
	err    error
	remedy string
}{
	{kerr.TopicAuthorizationFailed, "allow the user to use the topic (ACL)"},
	{kerr.GroupAuthorizationFailed, "allow the user to use the consumer group (ACL)"},
	{kerr.ClusterAuthorizationFailed, "allow the user to write idempotently to the cluster (ACL)"},
	{kerr.UnsupportedVersion, "the brokers are too old for this"},
	{kerr.InvalidTopicException, "correct the topic's name"},
}

// clusterError adds the action, the cluster and a remedy to an error. It marks an error that a
// retry cannot change as permanent, a refused login as denied, and the absence of brokers as unavailable.
func clusterError(action string, c Cluster, err error) error {
	at := fmt.Sprintf("%s at %s", action, c.addresses())
	if advice, ok := loginRemedy(err); ok {
		if advice != "" {
			err = fmt.Errorf("%w; %s", err, advice)
		}
		return operator.Denied(fmt.Errorf("%s: %w", at, err))
	}
	for _, l := range permanentErrors {
		if errors.Is(err, l.err) {
			return operator.Permanent(fmt.Errorf("%s: %w; %s", at, err, l.remedy))
		}
	}

	if errors.Is(err, kerr.InvalidTransactionTimeout) {
		return operator.Permanent(fmt.Errorf("%s: %w; choose a shorter time with %s, or raise "+
			"transaction.max.timeout.ms", at, err, remedy.Say("kafka.Timeout")))
	}
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
		return operator.Permanent(fmt.Errorf("%s: %w; allow transactional IDs that begin with %q (ACL), or choose "+
			"an allowed prefix with "+remedy.Say("-kafka-transaction-prefix"), at, err, c.prefix()))
	}
	if errors.As(err, new(*tokenError)) {
		return operator.Unavailable(fmt.Errorf("%s: %w", at, err))
	}
	if isUnsupported(err) {
		return operator.Permanent(fmt.Errorf("%s: %w", at, err))
	}
	return connectionError(at, c, err)
}

// connectionError is clusterError for errors without a fixed remedy. At names the action and the
// cluster.
func connectionError(at string, c Cluster, err error) error {
	if hint := tlsHint(c, err); hint != "" {
		// A broker that is stopping causes the same error, so a running flow tries again.
		return operator.Unavailable(fmt.Errorf("%s: %w; %s", at, err, hint))
	}
	var unknown *net.DNSError
	switch {
	case errors.As(err, &unknown) && unknown.IsNotFound:
		return operator.Unavailable(fmt.Errorf("%s: %w; correct the address", at, err))
	case errors.Is(err, context.DeadlineExceeded):
		return operator.Unavailable(fmt.Errorf("%s: no broker has answered: %w; check the addresses", at, err))
	case isUnreachable(err):
		return operator.Unavailable(fmt.Errorf("%s: no broker can be reached: %w; check the addresses", at, err))
	case kerr.IsRetriable(err):
		return operator.Unavailable(fmt.Errorf("%s: %w; try again when the brokers are ready", at, err))
	}

	return fmt.Errorf("%s: %w", at, err)
}

// isCertificateError reports whether the client has refused a broker's certificate.
func isCertificateError(err error) bool {
	return errors.As(err, new(x509.UnknownAuthorityError)) || errors.As(err, new(x509.HostnameError)) ||
		errors.As(err, new(x509.CertificateInvalidError)) || errors.As(err, new(*tls.CertificateVerificationError))
}

// tlsHint returns a remedy if a broker closed a connection at the first message. It does so if only
// one of the two sides uses TLS.
func tlsHint(c Cluster, err error) string {
	var closed *kgo.ErrFirstReadEOF
	switch {
	case errors.As(err, new(tls.RecordHeaderError)), errors.As(err, &closed) && c.usesTLS():
		return "the brokers may want no TLS, or a user, at this address"
	case errors.As(err, &closed):
		return "the brokers may want TLS, or a user, at this address"
	}
	return ""
}

// isUnreachable reports whether a connection failed. It returns false if the broker refused the
// request.
func isUnreachable(err error) bool {
	if token, ok := errors.AsType[*tokenError](err); ok {
		return token.isPassing
	}
	return errors.As(err, new(net.Error)) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, net.ErrClosed)
}

// hideEOF returns an error with the text and the marks of err that does not wrap io.EOF, so that
// nothing can take a closed connection for the end of a partition.
func hideEOF(err error) error {
	if !errors.Is(err, io.EOF) {
		return err
	}
	hidden := errors.New(err.Error())
	if operator.IsUnavailable(err) {
		hidden = operator.Unavailable(hidden)
	}
	if operator.IsPermanent(err) {
		hidden = operator.Permanent(hidden)
	}
	return hidden
}

// concernsRecord reports whether the error of a function that decodes or encodes is due to the record.
// Errors of a service, such as a schema registry, are marked, or come with the end of the attempt.
func concernsRecord(ctx context.Context, err error) bool {
	return !operator.IsUnavailable(err) && !operator.IsPermanent(err) && ctx.Err() == nil
}
