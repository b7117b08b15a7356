package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/secret"
)

// A LoginError is a failure to connect. It is an outage unless it is marked as [operator.Denied].
type LoginError struct {
	Err error
	// IsRefusal says that the credentials, the name of the database or the TLS settings are at fault.
	IsRefusal bool
}

// Error returns the causes on one line, with a remedy if one is known.
func (e *LoginError) Error() string {
	if advice := e.Remedy(); advice != "" {
		return e.causes() + "; " + advice
	}
	return e.causes()
}

// causes joins the errors of all hosts, which share their heading.
func (e *LoginError) causes() string {
	hosts, ok := e.Err.(hostErrors)
	if !ok {
		return joinTries(e.Err)
	}
	texts := []string{joinTries(hosts[0])}
	heading, _, _ := strings.Cut(texts[0], "`: ")
	for _, err := range hosts[1:] {
		texts = append(texts, strings.TrimPrefix(joinTries(err), heading+"`: "))
	}
	return strings.Join(texts, "; ")
}

// hostErrors has an error for each host, and at least one.
type hostErrors []error

func (h hostErrors) Error() string   { return errors.Join(h...).Error() }
func (h hostErrors) Unwrap() []error { return h }

// joinTries joins the distinct lines of an error. pgx has one for each try, and by default tries with and without TLS.
func joinTries(err error) string {
	heading, list, hasList := strings.Cut(err.Error(), ":\n\t")
	if !hasList {
		return strings.ReplaceAll(heading, "\n", "; ")
	}
	tries := slices.Compact(strings.Split(strings.ReplaceAll(list, "\t", ""), "\n"))
	lacksTLS := func(try string) bool { return strings.HasSuffix(try, "server refused TLS connection") }
	if !lacksTLS(tries[len(tries)-1]) {
		tries = slices.DeleteFunc(tries, lacksTLS)
	}
	return heading + ": " + strings.Join(tries, "; ")
}

// Remedy returns advice that is specific to the cause, or "".
func (e *LoginError) Remedy() string {
	switch {
	case errors.Is(e.Err, errFormer):
		return "start the present primary. If that is lost for good, wait two minutes, or restart the program"
	case e.IsStandby():
		return "give the URL of the primary. Only lookups can use a read replica, because sources write to the WAL, too"
	case errors.As(e.Err, new(x509.UnknownAuthorityError)):
		return "add sslrootcert=FILE to the URL, with the current CA certificate of the provider"
	case isStatementMode(e.Err):
		return "set pool_mode = transaction for this user in the pooler"
	case strings.Contains(e.Err.Error(), "ValidateConnect failed: timeout"):
		return "the login has succeeded, so a pooler may have no free connection; enlarge its pool, or use " +
			"transaction mode"
	}
	return ""
}

// isStatementMode recognizes the error of a PgBouncer that allows no transactions.
func isStatementMode(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && strings.Contains(e.Message, "statement pooling mode")
}

// Unwrap returns the cause.
func (e *LoginError) Unwrap() error { return e.Err }

// IsStandby reports whether a primary was needed, and a standby has answered.
func (e *LoginError) IsStandby() bool {
	return errors.Is(e.Err, pgconn.ErrStandbyConnection) && !errors.Is(e.Err, errFormer)
}

// Reason returns the cause without the details that differ between two tries.
func (e *LoginError) Reason() string {
	if refusal, ok := errors.AsType[*pgconn.PgError](e.Err); ok {
		return refusal.Message
	}
	reason, _, _ := strings.Cut(e.causes(), ": current time") // of an expired certificate
	return reason
}

// conclude applies the rule for outages to the result of a login.
func (d *Dialer) conclude(err error) error {
	if err == nil {
		d.Login.Succeed()
		return nil
	}
	e := &LoginError{Err: err}
	if e.IsRefusal = !e.IsStandby() && isRefusal(err); e.IsRefusal {
		return d.Login.Refused(e)
	}
	return e
}

// poolerRefusals are recognized by their text, because PgBouncer replaces the server's code with its own.
var poolerRefusals = []string{
	"authentication failed", "no such user", "no such database", "does not exist", "permission denied",
	"not permitted to log in", "pg_hba.conf",
}

func isRefusal(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		hasClass := func(class string) bool { return strings.HasPrefix(e.Code, class) }
		says := func(text string) bool { return strings.Contains(e.Message, text) }
		return slices.ContainsFunc([]string{"22", "28", "3D", "42"}, hasClass) ||
			isRefusedParameter(err) || isStatementMode(err) || slices.ContainsFunc(poolerRefusals, says)
	}
	return errors.As(err, new(*tls.CertificateVerificationError)) || errors.As(err, new(*fs.PathError)) ||
		!IsLost(err) && !operator.IsUnavailable(err) && !errors.Is(err, context.Canceled)
}

// IsLost reports whether an error comes from a broken connection, or from a proxy that has no server.
func IsLost(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		// The server names the source file of each error. Proxies do not, and have no common code.
		return e.File == "" && (e.Severity == "FATAL" || slices.Contains([]string{"08P01", "58000", "XX000"}, e.Code))
	}
	return errors.As(err, new(net.Error)) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, pgconn.ErrConnClosed)
}

// withPassword calls open with the password. The configuration has one host, as the token of a cloud identity does.
func withPassword(ctx context.Context, c *pgx.ConnConfig, password secret.Ref, open func(*pgx.ConnConfig) error) error {
	if password != "" {
		target := secret.Target{Service: secret.Postgres, Address: hostOf(c), User: c.User}
		credential, err := password.Credential(ctx, target)
		if err != nil {
			return fmt.Errorf("the password of the database: %w", err)
		}
		c.Password = credential.Secret
	}
	return open(c)
}

// hostOf returns the first host of a configuration, with its port.
func hostOf(c *pgx.ConnConfig) string { return net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))) }

// splitHosts returns a configuration for each host. Its fallbacks differ only in their use of TLS.
func splitHosts(config *pgx.ConnConfig) []*pgx.ConnConfig {
	last := config.Copy()
	last.Fallbacks = nil
	all := []*pgx.ConnConfig{last}
	for _, f := range config.Fallbacks {
		if f.Host == last.Host && f.Port == last.Port {
			last.Fallbacks = append(last.Fallbacks, f)
			continue
		}
		last = config.Copy()
		last.Host, last.Port, last.TLSConfig, last.Fallbacks = f.Host, f.Port, f.TLSConfig, nil
		all = append(all, last)
	}
	return all
}
