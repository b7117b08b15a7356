package command

import (
	"crypto/rand"
	"os/signal"
	"strings"
	"syscall"
)

// queryFile is the name of the flag -c's text in messages.
const queryFile = "query"

// flagsOfJob are the flags that tie a run to a job's state or address.
var flagsOfJob = []string{
	"state", "job", "copies-url", "copies-lag", "standby", "from", "from-label", "allow-gaps", "reread", "spill-dir",
	"http",
}

// isolateQuery makes the run of a query a separate job, without state. The environment may belong to the script's
// job, as in its container, so variables for these flags are ignored.
func (a *app) isolateQuery() error {
	for _, p := range selectParams(a.settingFlags, flagsOfJob...) {
		switch {
		case !p.set:
			p.value.SetZero()
			p.given = nil
		case p.name != "http" && p.name != "spill-dir":
			return usagef("-%s: a query of -c has no state, and leaves that of its script alone; leave the flag out",
				p.name)
		}
	}
	if a.signals { // a closed pipe must not end the process before its sources have released their slots and groups
		signal.Ignore(syscall.SIGPIPE)
	}
	a.settings.Job = "query-" + strings.ToLower(rand.Text()[:8])
	return nil
}
