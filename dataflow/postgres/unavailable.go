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
)

// awaited returns what a request that has failed with err waits for, or "" if a retry would not help. It is a
// cause for remote.Outage.Retry. The connection may be unusable after such an error.
func (d Database) awaited(err error) string {
	if state := absence(err); state != "" {
		return "the database " + d.address() + ", which " + state
	}
	return ""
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
		return "has no free connection"
	case code == "53100":
		return "has a full disk"
	case code == "53200":
		return "is out of memory"
	case code == "25006":
		return "is read-only"
	case code == "57P01", code == "57P02", code == "57P03", code == "57P05",
		strings.HasPrefix(code, "08") && code != "08P01":
		return "does not answer"
	case code != "":
		return ""
	case connecting && strings.Contains(err.Error(), "server is in standby mode"):
		return "has no primary"
	case network, errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, pgconn.ErrConnClosed):
		return "does not answer"
	}
	return ""
}
