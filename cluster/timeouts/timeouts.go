// Package timeouts (engine only; do not import) has the times for which nodes wait for each other. All follow from one
// setting, the profile of the network.
//
//	profile  tolerance  loss  patience  disk  answer  election  probe
//	""       10 s       12 s  20 s      15 s  2 s     1 s       0.2 s
//	"lan"    20 s       24 s  40 s      30 s  4 s     2 s       1 s
//	"wan"    40 s       48 s  80 s      60 s  8 s     4 s       2 s
//
// Invariant: a timeout that is shorter than the tolerance restarts no job. It ends a wait that is repeated or that only
// informs a user, or it starts an election. Only the link to a node decides that the node is lost, and other waits for
// that node end with the link.
//
// The longer timeouts count only time in which the waiting process runs; see env.WithTimeout. One that keeps expiring
// grows; see env.Patience.
package timeouts

import (
	"fmt"
	"time"
)

// A Table has the timeouts of one profile.
type Table struct {
	// Tolerance is the longest pause of a process or the network that restarts nothing.
	Tolerance time.Duration
	// Loss is the silence after which a link ends and its node is lost. It leaves time to connect again after a pause.
	// A process that has just started waits as long for nodes that it has not met.
	Loss time.Duration
	// Patience is how long a node that is not lost may make no progress with a request, a proposal or a transfer. It
	// is twice the tolerance, because TCP doubles its waits and may resume that late.
	Patience time.Duration
	// Disk is how long the disk of a node may not answer before the node ends. The others are still patient then.
	Disk time.Duration
	// Answer is the time in which a healthy node answers. It limits calls that are repeated or can be done without. A
	// node that is silent for longer is reported, and a new process may take its name.
	Answer time.Duration
	// Claim is how long a new process insists on its name, which its dead predecessor may still seem to have.
	Claim time.Duration
	// Election is how long the leader of the cluster may be silent before another one is elected.
	Election time.Duration
	// Probe is the time between two probes of gossip. Half of it is longer than a round trip.
	Probe time.Duration
}

// Abandoned is the time after which a node closes a connection that another node has opened and not used. Nobody waits
// for that, so it is the same in all profiles, and longer than their tolerances.
const Abandoned = time.Minute

// For returns the table of a profile: "" for a fast network, "lan" for round trips of up to 300 ms, or "wan" for up to
// 500 ms.
func For(profile string) (Table, error) {
	switch profile {
	case "":
		return Default(), nil
	case "lan":
		return derive(20*time.Second, time.Second), nil
	case "wan":
		return derive(40*time.Second, 2*time.Second), nil
	}
	return Table{}, fmt.Errorf("there is no profile %q for a network: use lan or wan, or leave it out", profile)
}

// Default returns the table of the profile "".
func Default() Table { return derive(10*time.Second, 200*time.Millisecond) }

func derive(tolerance, probe time.Duration) Table {
	answer := tolerance / 5
	return Table{
		Tolerance: tolerance, Loss: tolerance + answer, Patience: 2 * tolerance, Disk: tolerance * 3 / 2,
		Answer: answer, Claim: 2 * answer, Election: answer / 2, Probe: probe,
	}
}
