//go:build servers

package install

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/markdown"
	"github.com/flyball-stream/flyball/test/kit/process"
)

// jobs has the main job of each package and program that docs/start/install.md names.
var jobs = map[string]func(*user){
	module:                                   slowestRequests,
	module + "/dataflow/aws":                 signToken,
	module + "/dataflow/brokers":             throughRedis,
	module + "/dataflow/nats":                throughJetStream,
	module + "/dataflow/kafka":               throughTopic,
	module + "/dataflow/objects":             toBucket,
	module + "/dataflow/parquet":             throughParquet,
	module + "/dataflow/postgres":            toTable,
	module + "/dataflow/registry":            throughRegistry,
	module + "/dataflow/sql":                 queryInFlow,
	module + "/examples/flights":             sampleOfFlights,
	module + "/cluster/cmd/flyball":          listCheckpoints,
	module + "/cluster/cmd/flyball-sql":      runScript,
	module + "/cluster/cmd/flyball-transfer": throughBroker,
}

func slowestRequests(u *user) {
	program := u.build(markdown.Code(u.t, root+"/docs/start/first-flow.md", "go")[0])
	u.write("requests.csv", "time,page,ms\n2026-03-01T12:00:41Z,/cart,80\n2026-03-01T12:00:38Z,/cart,420\n")
	u.run(program, "-state", "state")
	u.expect(u.run("sh", "-c", "cat out/slowest-*.jsonl"),
		`{"Key":"/cart","Start":"2026-03-01T12:00:00Z","End":"2026-03-01T12:01:00Z","Value":420}`)
}

func throughTopic(u *user) {
	program := u.build(read(u.t, "testdata/kafka/main.go"))
	u.env = append(u.env, "TOPIC="+unique())
	u.run(program, "-flow", "send", "-kafka-brokers", brokers(u.t), "-state", "send")
	u.run(program, "-flow", "receive", "-kafka-brokers", brokers(u.t), "-state", "receive")
	var want []string
	for i := range 100 {
		want = append(want, fmt.Sprint(i))
	}
	u.expect(u.run("sh", "-c", "sort -n out/numbers-*.jsonl"), strings.Join(want, "\n"))
}

func throughJetStream(u *user) {
	program := u.build(read(u.t, "testdata/nats/main.go"))
	u.write("numbers.jsonl", "1\n2\n3\n")
	u.env = append(u.env, "NATS=nats://"+addressOf(u.t, "nats"), "STREAM="+unique())
	u.run(program, "-flow", "send", "-state", "send")
	u.run(program, "-flow", "receive", "-state", "receive")
	u.expect(u.run("sh", "-c", "cat out/numbers-*.jsonl"), "1\n2\n3")
}

func throughRedis(u *user) {
	program, url := u.build(read(u.t, "testdata/brokers/main.go")), "redis://"+addressOf(u.t, "redis")
	u.write("numbers.jsonl", "1\n2\n3\n")
	u.env = append(u.env, "STREAM="+unique())
	u.run(program, "-flow", "send", "-redis-url", url, "-state", "send")
	// A queue has no end, so the shell stops the flow.
	u.expect(u.run("sh", "-c", `"$0" -flow receive -redis-url "$1" -state receive -interval 100ms -quiet &
		until grep -qsx 3 out/numbers-*.jsonl; do kill -0 $! || exit 1; sleep 0.1; done
		kill $! && wait; cat out/numbers-*.jsonl`, program, url), "1\n2\n3")
}

// addressOf returns the address of a server of test/servers/brokers.sh.
func addressOf(t *testing.T, kind string) string {
	address := regexp.MustCompile(kind + `=(\S+)`).FindStringSubmatch(os.Getenv("BROKERS"))
	if address == nil {
		t.Fatalf("BROKERS does not name %s; set it as make servers prints it", kind)
	}
	return address[1]
}

func toBucket(u *user) {
	minio := regexp.MustCompile(`minio=(\S+)`).FindStringSubmatch(os.Getenv("OBJECT_STORES"))
	if minio == nil {
		u.t.Fatal("OBJECT_STORES does not name minio; set it as make servers prints it")
	}
	program, text := u.build(read(u.t, "testdata/objects/main.go")), rand.Text()
	u.write("in/a.txt", text)
	u.env = append(u.env, "ENDPOINT="+minio[1], "SECRET=flyball-secret", "BUCKET="+unique())
	u.expect(u.run(program, "-state", "state"), text)
}

func throughParquet(u *user) {
	program := u.build(read(u.t, "testdata/parquet/main.go"))
	u.run(program, "-flow", "store", "-state", "store")
	u.run(program, "-flow", "convert", "-state", "convert")
	u.expect(u.run("sh", "-c", "sort out/rows-*.jsonl"), `{"N":0}`+"\n"+`{"N":1}`+"\n"+`{"N":2}`)
}

func throughRegistry(u *user) {
	// The bytes are a 0, the ID of the schema, and the two fields as Avro's specification encodes them.
	u.expect(u.run(u.build(read(u.t, "testdata/registry/main.go"))), "00 00 00 00 01 02 61 f4 03\n{a 250}")
}

func signToken(u *user) {
	program := u.build(read(u.t, "testdata/aws/main.go"))
	token := u.run("env", "-i", "HOME="+u.dir, "AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=id",
		"AWS_SECRET_ACCESS_KEY=secret", program)
	u.expect(token, "127.0.0.1:5432?Action=connect&DBUser=app")
}

func queryInFlow(u *user) {
	u.run(u.build(read(u.t, "testdata/sql/main.go")), "-state", "state")
	u.expect(u.run("sh", "-c", "cat out/squares-*.jsonl"), `{"N":49}`)
}

func runScript(u *user) {
	u.write("numbers.csv", "n\n6\n7\n")
	u.write("job.sql", `CREATE TABLE numbers (n int) WITH (connector = 'file', path = 'numbers.csv', format = 'csv');
		SELECT n * n AS square FROM numbers WHERE n > 6;`)
	u.contains(u.run("bin/flyball-sql", "run", "job.sql"), "49")
}

func sampleOfFlights(u *user) {
	u.contains(u.run("sh", "-c", "bin/flights 2>&1"), "flow flights ended: read 212,471 records")
}

func listCheckpoints(u *user) {
	u.run("go", "install", module+"/examples/flights@main")
	u.run("bin/flights", "-state", "state", "-out", "out/hours")
	u.contains(u.run("bin/flyball", "checkpoints", "list", "-state", "state"), " flights ")
}

func throughBroker(u *user) {
	program, text := filepath.Join(u.dir, "bin", "flyball-transfer"), strings.Repeat(rand.Text(), 50_000)
	topic := []string{"-kafka-brokers", brokers(u.t), "-topic", unique()}
	u.write("instrument/run 1/a.txt", text)
	u.run(program, append([]string{"topics"}, topic...)...)
	u.run(program, append([]string{"up", "-dir", "instrument", "-once", "-settle", "0", "-state", "up"}, topic...)...)

	archive, state := filepath.Join(u.dir, "archive"), filepath.Join(u.dir, "down")
	down := process.Program(u.t, 3*time.Minute, program,
		append([]string{"down", "-dir", archive, "-state", state, "-interval", "1s"}, topic...)...)
	stored := filepath.Join(archive, "run 1", "a.txt")
	down.Await(u.t, "the file", func() bool { _, err := os.Stat(stored); return err == nil })
	if err := down.Signal(syscall.SIGTERM); err != nil {
		u.t.Fatal(err)
	}
	down.End(u.t)
	if got := read(u.t, stored); got != text {
		u.t.Errorf("the stored file of %d bytes differs from the sent one of %d", len(got), len(text))
	}
}

func brokers(t *testing.T) string {
	list := os.Getenv("KAFKA_BROKERS")
	if list == "" {
		t.Fatal("KAFKA_BROKERS is not set; set it as make servers prints it")
	}
	return list
}

// unique returns a new name for a topic or a bucket.
func unique() string { return "install-" + strings.ToLower(rand.Text()) }

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
