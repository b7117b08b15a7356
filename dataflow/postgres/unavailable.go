package postgres

import (
	"cmp"
	"errors"
	"strings"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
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
	if err == nil || operator.IsPermanent(err) {
		return remote.Cause{}
	}
	state := absence(err)
	advice := stateRemedies[state]
	switch login, ok := errors.AsType[*client.LoginError](err); {
	case !ok:
	case login.IsStandby():
		state, advice = isInStandby, stateRemedies[isInStandby]
	case login.IsRefusal:
		state, advice = "accepts no login: "+login.Reason(), cmp.Or(login.Remedy(), loginRemedy)
	case state == "", operator.IsUnavailable(login.Err), client.IsLost(err) && catalog.SQLState(err) != "":
		state, advice = "accepts no connection: "+login.Reason(), cmp.Or(login.Remedy(), advice)
	}
	if state == "" {
		return remote.Cause{}
	}
	return remote.Cause{What: "the database " + d.address() + ", which " + state, Remedy: advice}
}

const loginRemedy = "check the password, the rights of the user and the certificates. The flow reads their files " +
	"again for each try; a new environment variable needs a restart"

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
	switch code := catalog.SQLState(err); {
	case code == "53300":
		return isCrowded
	case code == "53100":
		return isFull
	case code == "53200":
		return isExhausted
	case code == "25006":
		return isReadOnly
	case code == "57P01", code == "57P02", code == "57P03", code == "57P05",
		strings.HasPrefix(code, "08") && code != "08P01", client.IsLost(err):
		return isDown
	}
	return ""
}
