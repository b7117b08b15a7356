package kafka

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/platform"
	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// oneBroker returns a cluster that can have a proxy before it.
func oneBroker(t *testing.T) Cluster {
	t.Helper()
	if c := brokers(t); len(c.Brokers) == 1 {
		return c
	}
	return startBrokers(t, 1).Cluster
}

// proxied returns a broker behind a proxy, which a test may stop.
func proxied(t *testing.T) (Cluster, *proxy.Proxy) {
	t.Helper()
	p := proxy.Kafka(t, oneBroker(t).Brokers[0])
	return Cluster{Brokers: []string{p.Address}}, p
}

// directory returns the directory of a broker of test/servers/kafka.sh.
func directory(t *testing.T, c Cluster) string {
	t.Helper()
	admin, err := newAdmin(c)
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	dirs, err := admin.DescribeAllLogDirs(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range dirs.Sorted() {
		return filepath.Dir(d.Dir)
	}
	t.Fatal("the broker has no directory")
	return ""
}

// An ownCluster has brokers that only one test uses.
type ownCluster struct {
	Cluster
	t   *testing.T
	dir string
}

// choosingPorts is held until the brokers listen on the ports that were found free.
var choosingPorts sync.Mutex

// startBrokers starts brokers from the installation of those that all tests use.
func startBrokers(t *testing.T, n int) *ownCluster {
	t.Helper()
	b, installed := &ownCluster{t: t, dir: t.TempDir()}, directory(t, brokers(t))
	for _, name := range []string{"libs", "pom.xml", "broker.p12"} {
		if err := os.Symlink(filepath.Join(installed, name), filepath.Join(b.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		_ = b.kill(1) // it may not have started
		b.script("stop", b.dir)
	})
	choosingPorts.Lock()
	defer choosingPorts.Unlock()
	b.Brokers = strings.Split(b.script("start", b.dir, fmt.Sprint(freePorts(t, n*(tlsListener+1))), fmt.Sprint(n)), ",")
	admin := adminOf(t, b.Cluster)
	poll(func() bool { // a broker listens before it may have replicas
		all, _ := admin.ListBrokers(t.Context())
		return len(all) == n
	})
	return b
}

// nextPort is the distance from the shared broker's port at which freePorts goes on. A port is not used twice,
// because it is also free while its broker restarts.
var nextPort = 200

// freePorts returns the first of n free ports in a row. They are near those of the brokers that all tests use, and so
// below those that the system hands out.
func freePorts(t *testing.T, n int) int {
	t.Helper()
	base := int(netip.MustParseAddrPort(brokers(t).Brokers[0]).Port())
	for free := 0; nextPort < 900; {
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", base+nextPort))
		nextPort++
		if err != nil {
			free = 0
			continue
		}
		_ = l.Close()
		free++
		if free == n {
			return base + nextPort - n
		}
	}
	t.Fatalf("there are no %d free ports in a row", n)
	return 0
}

// home returns the directory of a broker. The first has the ID 1.
func (b *ownCluster) home(id int) string {
	if len(b.Brokers) > 1 {
		return filepath.Join(b.dir, fmt.Sprint("broker", id))
	}
	return b.dir
}

// script runs a command of test/servers/kafka.sh and returns its output.
func (b *ownCluster) script(command string, args ...string) string {
	b.t.Helper()
	cmd := exec.Command("../../test/servers/kafka.sh", append([]string{command}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		b.t.Fatalf("%s the broker: %v", command, err)
	}
	return strings.TrimSpace(string(out))
}

func (b *ownCluster) kill(id int) error {
	text, readErr := os.ReadFile(filepath.Join(b.home(id), "pid"))
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return errors.Join(readErr, err)
	}
	return platform.Signal(pid, os.Kill)
}

// crash kills a broker and starts it again with its data. It does not stop the broker in order, because Kafka 4.4
// then mistakes partitions without another replica for deleted ones, and transactions that it commits at that moment
// stay open in them.
func (b *ownCluster) crash(id int) {
	b.t.Helper()
	if err := b.kill(id); err != nil {
		b.t.Fatal(err)
	}
	b.script("restart", b.home(id))
}
