package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/dataflow/remote"
)

// An outage shows at the step which brokers its clients wait for. A client repeats its requests
// until the brokers answer, and the step waits as long. Clients report to the outage as a hook:
// kgo.WithHooks(outage).
type outage struct {
	site  site
	login remote.Login

	mu          sync.Mutex
	unreachable map[string]*absence // by address
	// members has the addresses of the cluster's brokers at the latest check, if that has succeeded.
	members map[string]bool
}

// An absence is the time during which a broker does not answer.
type absence struct {
	seed     bool // the client knows the address only from its options
	isDenied bool // the latest error was a refused login
	since    time.Time
	done     func()      // ends the wait of the site; nil before it starts
	expiry   *time.Timer // fires when no client asks the broker any more
}

const (
	// reportAfter is how long a broker may be unreachable before the step waits for it. Clients
	// often lose a connection and get another one at once.
	reportAfter = time.Second
	// forgetAfter is the time after its last request when a client is assumed not to need the
	// broker any more. Clients repeat requests within seconds, unless partitions have moved to
	// other brokers.
	forgetAfter = 30 * time.Second
)

func newOutage(s site) *outage { return &outage{site: s, unreachable: map[string]*absence{}} }

// OnBrokerConnect records a connection, or the error of connecting.
func (o *outage) OnBrokerConnect(b kgo.BrokerMetadata, took time.Duration, _ net.Conn, err error) {
	if err == nil {
		o.noteLogin(addressOf(b))
	}
	o.record(b, took, err)
}

// noteLogin ends the refusal of logins at a broker. Answers do not, because older connections stay open.
func (o *outage) noteLogin(address string) {
	o.login.Succeed()
	o.mu.Lock()
	defer o.mu.Unlock()
	for other, a := range o.unreachable {
		if a.seed || other == address {
			o.endAbsence(other)
		}
	}
}

// OnBrokerE2E records an answer, or the error of a request.
func (o *outage) OnBrokerE2E(b kgo.BrokerMetadata, key int16, request kgo.BrokerE2E) {
	switch kmsg.Key(key) {
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return // a broker also answers these before it refuses a login
	}
	o.record(b, request.DurationE2E(), request.Err())
}

func (o *outage) record(b kgo.BrokerMetadata, took time.Duration, err error) {
	address := addressOf(b)
	o.mu.Lock()
	defer o.mu.Unlock()

	switch {
	case err == nil:
		o.markReachable(address)
	case errors.Is(err, context.Canceled) || errors.Is(err, net.ErrClosed) || errors.Is(err, kgo.ErrClientClosed):
		// The client has ended the connection itself.
	case o.members != nil && !o.members[address] && !isLoginFailure(err):
		// The broker has left the cluster.
	default:
		o.markUnreachable(address, b.NodeID < 0, took, err)
	}
}

func addressOf(b kgo.BrokerMetadata) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

// checkMembers ends the absence of brokers that have left the cluster. Others have taken their
// partitions, as in a rolling restart, so the step does not wait for them.
func (o *outage) checkMembers(ctx context.Context, admin *kadm.Client) {
	o.mu.Lock()
	isQuiet := len(o.unreachable) == 0 && o.members == nil
	o.mu.Unlock()
	if isQuiet {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()

	brokers, _ := admin.ListBrokers(ctx)
	o.setMembers(brokers)
}

// setMembers stores the brokers of the cluster. There are none if no broker has answered.
func (o *outage) setMembers(brokers []kgo.BrokerMetadata) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.members = nil
	if len(brokers) == 0 {
		return
	}
	o.members = map[string]bool{}
	for _, b := range brokers {
		o.members[addressOf(b)] = true
	}
	for address, a := range o.unreachable {
		if !o.members[address] && !a.isDenied {
			o.endAbsence(address)
		}
	}
}

// markReachable ends the absence of a broker. It also ends the absence of seed addresses, which
// clients use only to find the brokers.
func (o *outage) markReachable(address string) {
	for other, a := range o.unreachable {
		if (a.seed || other == address) && !a.isDenied {
			o.endAbsence(other)
		}
	}
}

// markUnreachable starts or prolongs the absence of a broker.
func (o *outage) markUnreachable(address string, seed bool, took time.Duration, err error) {
	a := o.unreachable[address]
	if a == nil {
		a = &absence{seed: seed, since: time.Now().Add(-took)}
		a.expiry = time.AfterFunc(forgetAfter, func() { o.expire(address, a) })
		o.unreachable[address] = a
	}

	a.expiry.Reset(forgetAfter)
	if a.done != nil && a.isDenied != isLoginFailure(err) { // the step shows the new cause
		a.done()
		a.done = nil
	}
	a.isDenied = isLoginFailure(err)
	if a.done == nil && time.Since(a.since) >= reportAfter {
		a.done = o.site.WaitFor(describeAbsence(address, err))
	}
}

// describeAbsence describes a broker that a client cannot use. One that is down gets the default remedy.
func describeAbsence(address string, err error) (what, remedy string) {
	if token, ok := errors.AsType[*tokenError](err); ok {
		return fmt.Sprintf("a token for broker %s: %v", address, token),
			"check the issuer of tokens, and the client's credentials there"
	}
	if isUnreachable(err) && !isLoginFailure(err) {
		return fmt.Sprintf("broker %s, which does not answer", address), ""
	}
	return fmt.Sprintf("broker %s, which accepts no connection: %v", address, err),
		"check the credentials and the TLS settings of the flow against those of the broker"
}

// expire ends an absence that no client has confirmed for forgetAfter.
func (o *outage) expire(address string, a *absence) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.unreachable[address] == a {
		o.endAbsence(address)
	}
}

func (o *outage) endAbsence(address string) {
	a := o.unreachable[address]
	delete(o.unreachable, address)
	a.expiry.Stop()
	if a.done != nil {
		a.done()
	}
}

// close ends all waits at the end of the attempt.
func (o *outage) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for address := range o.unreachable {
		o.endAbsence(address)
	}
}
