//go:build servers

package released

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	testprogram "github.com/flyball-stream/flyball/test/kit/program"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// The releases 0.6.0 and 0.7.0. The second is the commit that has fixed that release's formats.
const sixthRelease, seventhRelease version = "05c75d9d", "a944fefd"

// eachOf runs a parallel subtest for each of some earlier builds.
func eachOf(t *testing.T, test func(t *testing.T, earlier version), all ...version) {
	t.Parallel()
	for _, v := range all {
		t.Run(string(v), func(t *testing.T) {
			t.Parallel()
			test(t, v)
		})
	}
}

// eachLiveRelease runs a parallel subtest for each release that has connectors.
func eachLiveRelease(t *testing.T, test func(t *testing.T, release version)) {
	var all []version
	for _, file := range glob(t, "testdata/flags/*/connectors.txt") {
		all = append(all, version(filepath.Base(filepath.Dir(file))))
	}
	eachOf(t, test, all...)
}

// serversIn returns the value of a variable that names servers.
func serversIn(t *testing.T, variable string) string {
	t.Helper()
	value := strings.TrimSpace(os.Getenv(variable))
	if value == "" {
		t.Fatalf("%s is not set; `make -s servers` starts the servers and prints its value", variable)
	}
	return value
}

// broker returns the address of the broker, which must be the one that it advertises.
func broker(t *testing.T) string {
	t.Helper()
	first, _, _ := strings.Cut(serversIn(t, "KAFKA_BROKERS"), ",")
	return first
}

// objectStore returns the URL of the first object store.
func objectStore(t *testing.T) string {
	t.Helper()
	_, url, _ := strings.Cut(strings.Fields(serversIn(t, "OBJECT_STORES"))[0], "=")
	return url
}

// client runs the program testdata/servers/client and returns its output.
func client(t *testing.T, args ...string) string {
	t.Helper()
	source, dir := today.source(t), filepath.Join(today.cache(t), "client")
	file := filepath.Join(dir, "client")
	once(t, dir, func() error {
		module := filepath.Join(dir, "module")
		// It gets the versions of the client libraries from the connectors.
		if err := newModule(module, "servers/client", source, "dataflow/kafka", "dataflow/objects"); err != nil {
			return err
		}
		_, err := output(module, "go", "build", "-mod=mod", "-buildvcs=false", testprogram.Tags(), "-ldflags=-w",
			"-o", file, ".")
		return err
	})
	out, err := output(dir, file, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// uniqueName returns a name for a topic or a bucket that no other run has.
func uniqueName() string { return "released-" + strings.ToLower(rand.Text()) }

// newTopic creates a topic for the time of a test.
func newTopic(t *testing.T, name string, partitions int) string {
	t.Helper()
	client(t, "create", broker(t), name, strconv.Itoa(partitions))
	t.Cleanup(func() { client(t, "delete", broker(t), name) })
	return name
}

// newBucket creates a bucket for the time of a test.
func newBucket(t *testing.T) string {
	t.Helper()
	name := uniqueName()
	client(t, "make", objectStore(t), name)
	t.Cleanup(func() { client(t, "remove", objectStore(t), name) })
	return name
}

// A record is a record of a topic. A long value is left out.
type record struct {
	Offset, Producer int64
	Key, Value       string
	Headers          map[string]string
}

func (r record) String() string {
	return fmt.Sprintf("%s=%s at offset %d from producer %d", r.Key, r.Value, r.Offset, r.Producer)
}

// consume returns the records that a topic has now: the "committed" ones, or "all".
func consume(t *testing.T, topic, which string) (records []record) {
	t.Helper()
	for line := range strings.Lines(client(t, "consume", broker(t), topic, which)) {
		var r record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("a record of %s: %v: %s", topic, err, line)
		}
		records = append(records, r)
	}
	return records
}

// measured returns the sum of the series of a metric at an address that have a label, such as `step="files"`.
func measured(address, name, label string) (sum float64) {
	for _, s := range series.FindAllStringSubmatch(scrape(address), -1) {
		if value, err := strconv.ParseFloat(s[3], 64); err == nil && s[1] == name && strings.Contains(s[2], label) {
			sum += value
		}
	}
	return sum
}

// terminate stops a program with a final checkpoint.
func (r *process) terminate(t *testing.T) {
	t.Helper()
	r.signal(t, syscall.SIGTERM)
	r.succeed(t)
}

// eventually reports whether ok reports true before [wait.Until] gives up.
func eventually(ok func() bool) bool {
	return wait.Until(nil, func() (bool, any) { return ok(), nil }) == nil
}

// poll waits until ok reports true.
func poll(t *testing.T, goal string, ok func() bool) {
	t.Helper()
	if !eventually(ok) {
		t.Fatalf("waited too long until %s", goal)
	}
}
