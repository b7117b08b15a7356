package crash

import (
	"os"
	"strconv"
	"strings"
	"sync"
)

// machine is what the kernel tells about the ends of processes. It is zero on other systems than Linux.
type machine struct {
	Boot string // differs after each start of the machine
	// OOMKills counts the processes that the kernel has killed for lack of memory, also in their control groups. The
	// group has a counter of its own, but service managers make a new group for each start.
	OOMKills uint64
}

var bootID = sync.OnceValue(func() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return strings.TrimSpace(string(id))
})

func readMachine() machine {
	counters, _ := os.ReadFile("/proc/vmstat")
	return machine{Boot: bootID(), OOMKills: oomKills(string(counters))}
}

// oomKills returns the counter of that name in the text of /proc/vmstat, or 0.
func oomKills(counters string) uint64 {
	_, rest, _ := strings.Cut(counters, "\noom_kill ")
	number, _, _ := strings.Cut(rest, "\n")
	n, _ := strconv.ParseUint(number, 10, 64)
	return n
}
