package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A secretError says that a password or a certificate cannot be read or used. It does not wrap its cause, because the
// error of a file would be taken for a network error.
type secretError struct{ cause error }

func (e *secretError) Error() string { return e.cause.Error() }

// loginRemedy reports whether an error is a login failure that only a user can fix. The advice is empty if the
// error needs none.
func loginRemedy(err error) (advice string, ok bool) {
	if token, ok := errors.AsType[*tokenError](err); ok {
		return "", !token.isPassing
	}
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		return "", false
	case errors.As(err, new(*secretError)):
		return "", true
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "check user, password and mechanism", true
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return "use a mechanism that the brokers offer", true
	case errors.Is(err, kerr.IllegalSaslState):
		return "the brokers want no user, or another mechanism", true
	case isCertificateError(err):
		return "give the authority that signed the brokers' certificates (" + remedy.Say(remedy.BrokerCA) + ")", true
	case op != nil && op.Op == "remote error": // an alert of TLS
		return "check the client's certificate and key", true
	case strings.Contains(err.Error(), "tls alert"): // the client has no type for this error
		return "connect by TLS", true
	}
	return "", false
}

func isLoginFailure(err error) bool {
	_, ok := loginRemedy(err)
	return ok
}

// isAwaited reports whether an error is a failure to connect for which the step waits.
func (o *outage) isAwaited(err error) bool {
	if isLoginFailure(err) {
		return o.login.HasSucceeded()
	}
	return isUnreachable(err)
}

// markLogin applies the rule of [remote.Login] to an error that leaves the step. If the client has given up a request
// for a refused login, the flow then restarts until the login succeeds.
func (o *outage) markLogin(err error) error {
	if !isLoginFailure(err) || !operator.IsDenied(err) {
		return err
	}
	return o.login.Refused(errors.New(err.Error())) // without the mark Permanent
}

// A secretMechanism marks the errors that a mechanism has before it sends anything, such as an empty password.
type secretMechanism struct{ sasl.Mechanism }

func (m secretMechanism) Authenticate(ctx context.Context, broker string) (sasl.Session, []byte, error) {
	session, first, err := m.Mechanism.Authenticate(ctx, broker)
	if err != nil && !errors.As(err, new(*tokenError)) {
		err = &secretError{err}
	}
	return session, first, err
}

// tlsConfig reads the files for TLS.
func (c Cluster) tlsConfig() (*tls.Config, error) {
	config, err := remote.TLS{CA: c.CA, Cert: c.Cert, Key: c.Key}.Config()
	if err != nil {
		return nil, &secretError{err}
	}
	return config, nil
}

// dialTimeout is the default of the client.
const dialTimeout = 10 * time.Second

// dialTLS connects to a broker. It reads the files for each connection, so that they can be replaced while a flow runs.
func (c Cluster) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	config, err := c.tlsConfig()
	if err != nil {
		return nil, err
	}
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config}
	return dialer.DialContext(ctx, network, address)
}
