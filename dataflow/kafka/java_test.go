package kafka

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// java runs one of Kafka's tools, which are installed with the broker that tests use.
func java(t *testing.T, c Cluster, input, tool string, args ...string) string {
	t.Helper()
	all := []string{"-XX:TieredStopAtLevel=1", "-cp", filepath.Join(directory(t, c), "libs", "*"),
		"org.apache.kafka.tools." + tool, "--bootstrap-server", c.Brokers[0]}
	cmd := exec.CommandContext(t.Context(), "java", append(all, args...)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", tool, err, stderr.String())
	}
	return string(out)
}

// partitions reads a topic and returns the partition of each key.
func partitions(t *testing.T, c Cluster, topic string, keys int) map[string]int32 {
	t.Helper()
	client := producer(t, c, kgo.ConsumeTopics(topic))
	of := map[string]int32{}
	for len(of) < keys {
		for _, r := range client.PollFetches(t.Context()).Records() {
			of[string(r.Key)] = r.Partition
		}
	}
	return of
}

// TestJava writes the same keys with Java's producer and with the sink, by each codec, and reads the records of the
// sink with Java's console consumer: partitions, keys, values, headers, timestamps and tombstones.
func TestJava(t *testing.T) {
	long.Only(t)
	t.Parallel()
	c := brokers(t)
	theirs, ours := topicOf(t, c, 7), topicOf(t, c, 7)
	var keys []string
	for i := range 200 {
		keys = append(keys, fmt.Sprint(strings.Repeat("ключ-", i%5), i))
	}
	// By default the producer gives up on a record after seconds, and its exit status does not say so.
	java(t, c, strings.Join(keys, "\tx\n")+"\tx\n", "ConsoleProducer", "--topic", theirs,
		"--reader-property", "parse.key=true", "--sync", "--request-timeout-ms", "60000", "--timeout", "0")
	partition := partitions(t, c, theirs, len(keys))

	at := time.UnixMilli(1700000000000)
	var want []string
	codecs := []string{"none", "gzip", "snappy", "lz4", "zstd"}
	for i, codec := range codecs {
		w := writing{cluster: c, topic: ours, timeout: time.Minute}
		if err := Compression(codec).(writeOption)(&w); err != nil {
			t.Fatal(err)
		}
		b := operator.NewPool[Record]().Get()
		for n := i; n < len(keys); n += len(codecs) {
			r := Record{Key: []byte(keys[n]), Time: at.Add(time.Duration(n) * time.Millisecond)}
			headers, value := "NO_HEADERS", "null"
			if n%3 > 0 {
				value = strings.Repeat(codec, 20)
				r.Value = []byte(value)
			}
			if n%2 > 0 {
				headers = "codec:" + codec + ",n:1,n:null"
				r.Headers = []Header{{"codec", []byte(codec)}, {"n", []byte("1")}, {"n", nil}}
			}
			b.Append(r, operator.MinTimestamp)
			want = append(want, fmt.Sprintf("CreateTime:%d\tPartition:%d\t%s\t%s\t%s", r.Time.UnixMilli(),
				partition[keys[n]], headers, keys[n], value))
		}
		writeRecords(t, w, b)
	}

	args := []string{"--topic", ours, "--from-beginning", "--isolation-level", "read_committed",
		"--max-messages", fmt.Sprint(len(keys)), "--timeout-ms", "120000"}
	for _, p := range []string{"key", "partition", "headers", "timestamp"} {
		args = append(args, "--formatter-property", "print."+p+"=true")
	}
	got := strings.Split(strings.TrimSuffix(java(t, c, "", "consumer.ConsoleConsumer", args...), "\n"), "\n")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("Java's consumer reads\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// writeRecords writes a batch in a transaction.
func writeRecords(t *testing.T, w writing, b *operator.Records[Record]) {
	t.Helper()
	s := newSink(w, func(v Record, into *Record) error {
		*into = v
		return nil
	})
	out, err := s.Open(t.Context(), operator.Place{State: rand.Text(), Step: "out", Parallelism: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	if err := out.Write(t.Context(), b); err != nil {
		t.Fatal(err)
	}
	p, err := out.Prepare(1)
	if err != nil {
		t.Fatal(err)
	}
	token, err := p.Persist(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Commit(t.Context(), token); err != nil {
		t.Fatal(err)
	}
}
