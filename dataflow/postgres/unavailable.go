package postgres

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// awaited returns what a request that has failed with err waits for, or "" if a retry would not help. It is a
// cause for remote.Outage.Retry. The connection may be unusable after such an error.
func (d Database) awaited(err error) string { return d.causeOf(err).What }

// causeOf is awaited with a remedy.
func (d Database) causeOf(err error) remote.Cause {
	if b, ok := errors.AsType[*blockedError](err); ok {
		return b.cause
	}
	if state := absence(err); state != "" {
		return remote.Cause{What: "the database " + d.address() + ", which " + state, Remedy: stateRemedies[state]}
	}
	return remote.Cause{}
}

// The passing states of a server.
const (
	isDown      = "does not answer"
	isCrowded   = "has no free connection"
	isFull      = "has a full disk"
	isExhausted = "is out of memory"
	isReadOnly  = "is read-only"
	isInStandby = "has no primary"
)

// stateRemedies has no entry for a server that is down, which is like any other service.
var stateRemedies = map[string]string{
	isCrowded:   "close other connections, or raise max_connections or the connection limit of the role",
	isFull:      "make room on the server's disk; pg_replication_slots shows whether a slot retains WAL",
	isExhausted: "give the server more memory, or lower work_mem",
	isReadOnly:  "turn default_transaction_read_only off, or give the flow the URL of the primary",
	isInStandby: "promote a standby, or give the flow the URL of the primary",
}

// absence describes the passing state of a server that err shows, or returns "".
func absence(err error) string {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, network := errors.AsType[net.Error](err)
	_, connecting := errors.AsType[*pgconn.ConnectError](err)
	switch code := catalog.SQLState(err); {
	case err == nil || operator.IsPermanent(err) || untrusted:
		return ""
	case code == "53300":
		return isCrowded
	case code == "53100":
		return isFull
	case code == "53200":
		return isExhausted
	case code == "25006":
		return isReadOnly
	case code == "57P01", code == "57P02", code == "57P03", code == "57P05",
		strings.HasPrefix(code, "08") && code != "08P01":
		return isDown
	case code != "":
		return ""
	case connecting && strings.Contains(err.Error(), "server is in standby mode"):
		return isInStandby
	case network, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, pgconn.ErrConnClosed):
		return isDown
	}
	return ""
}
