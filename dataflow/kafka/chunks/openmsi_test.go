package chunks

import (
	"bufio"
	"bytes"
	"crypto/sha512"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/kafka"
	"github.com/flyball-stream/flyball/dataflow/kafka/internal/kafkatest"
	"github.com/flyball-stream/flyball/dataflow/transfer"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// hashFirst gives the chunks of a file the hashes that OpenMSIStream needs.
func hashFirst(content []byte, chunks []transfer.Chunk) []transfer.Chunk {
	whole := sha512.Sum512(content)
	for i := range chunks {
		sum := sha512.Sum512(chunks[i].Data)
		chunks[i].Hash, chunks[i].FileHash = sum[:], whole[:]
	}
	return chunks
}

// A program is a process of OpenMSIStream that the test has started.
type program struct {
	*exec.Cmd
	config string // path of its configuration file
	input  io.WriteCloser
	lines  chan string // of its output; closed at its end
}

// startProgram starts a program of OpenMSIStream. Its virtual environment is in $OPENMSISTREAM.
func startProgram(t *testing.T, topic kafka.Topic, name, dir string, args ...string) *program {
	t.Helper()
	venv := os.Getenv("OPENMSISTREAM")
	if venv == "" {
		t.Fatal("OPENMSISTREAM is not set; test/servers/openmsistream.sh installs it and prints its directory")
	}
	kafkatest.AwaitGroup(t, topic.Cluster.Brokers, "create_new") // the program retries without a pause
	config := filepath.Join(t.TempDir(), "openmsi.config")
	text := "[broker]\nbootstrap.servers = " + strings.Join(topic.Cluster.Brokers, ",") + `
[producer]
key.serializer = StringSerializer
value.serializer = DataFileChunkSerializer
[consumer]
group.id = create_new
auto.offset.reset = earliest
enable.auto.commit = False
key.deserializer = StringDeserializer
value.deserializer = DataFileChunkDeserializer
`
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	args = append(args, "--config", config, "--topic_name", topic.Name, "--logger_stream_level", "debug", dir)
	p := &program{Cmd: exec.CommandContext(t.Context(), filepath.Join(venv, "bin", name), args...), config: config}
	input, err := p.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := p.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	p.Stderr = p.Stdout
	p.input, p.lines = input, make(chan string, 100_000)
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(p.lines)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), "[") { // no stack traces
				p.lines <- lines.Text()
			}
		}
	}()
	return p
}

// TestOurFilesArriveAtOpenMSIStream writes versions of files for the real program.
func TestOurFilesArriveAtOpenMSIStream(t *testing.T) {
	t.Parallel()
	const size = 64 << 10
	topic, dir := newTopic(t, 3), t.TempDir()
	p := startProgram(t, topic, "DataFileDownloadDirectory", dir)
	long, short := bytes.Repeat([]byte("long"), 100_000), bytes.Repeat([]byte("tiny"), 30_000)
	other := bytes.ToUpper(long)

	want, all, complete := contents{}, []transfer.Chunk(nil), 0
	for _, f := range []struct {
		path     string
		sent     int // number of chunks of the first version that are sent
		versions [][]byte
	}{
		{"run/grown", 7, [][]byte{short, long}},
		{"run/shrunk", 7, [][]byte{long, short, nil, other}},
		{"run/replaced", 7, [][]byte{long, other}},
		{"run/grown while sent", 1, [][]byte{short, long}},
		{"run/shrunk while sent", 4, [][]byte{long, short}},
		{"run/replaced while sent", 2, [][]byte{long, other, short}},
		{"top level", 7, [][]byte{short}},
		{"empty", 7, [][]byte{nil}},
	} {
		for i, content := range f.versions {
			chunks := hashFirst(content, split(f.path, uint64(i+1), content, size))
			if i == 0 && f.sent < len(chunks) {
				chunks = chunks[:f.sent]
			} else {
				complete++
			}
			all, want[f.path] = append(all, chunks...), content
		}
	}
	dataflowtest.Run(t, func(g *dataflow.Graph) {
		WriteOpenMSI(dataflowtest.FromSlice(g, "chunks", all), "out", topic)
	})

	for range complete {
		p.waitFor(t, "successfully reconstructed from stream")
	}
	p.quit(t)
	want.want(t, dir)
}

// TestFilesFromOpenMSIStreamArrive changes files while the real program sends them.
func TestFilesFromOpenMSIStreamArrive(t *testing.T) {
	long.Only(t)
	t.Parallel()
	topic, from, to := newTopic(t, 3), t.TempDir(), t.TempDir()
	upload := func(from string) *program {
		p := startProgram(t, topic, "DataFileUploadDirectory", from, "--chunk_size", fmt.Sprint(theirSize),
			"--watchdog_lag_time", "1", "--upload_existing")
		p.waitFor(t, "Will upload") // it misses files that appear while it starts
		return p
	}
	p, seen := upload(from), observe(t, topic)
	long, short := bytes.Repeat([]byte("long"), 4_000_000), bytes.Repeat([]byte("tiny"), 30_000)
	other := bytes.ToUpper(long)
	write := func(from string, files contents) {
		for path, content := range files {
			file := filepath.Join(from, path)
			err := os.MkdirAll(filepath.Dir(file), 0o777)
			if err := errors.Join(err, os.WriteFile(file, content, 0o666)); err != nil {
				t.Fatal(err)
			}
		}
	}

	first := contents{"run/grown": short, "run/shrunk": long, "top level": short}
	write(from, first)
	seen.waitForAll(t, first)

	second := contents{"run/grown": long, "run/shrunk": short}
	write(from, second)
	seen.waitForAll(t, second)

	// The program hangs when a file in its queue changes. So it is killed in the middle of the file, and the new
	// content is sent from another directory, where it has no record of the old.
	write(from, contents{"run/replaced": long})
	seen.waitFor(t, "run/replaced", long, 1)
	_ = p.Process.Kill()
	_ = p.Wait()
	from, third := t.TempDir(), contents{"run/replaced": other}
	write(from, third)
	p = upload(from)
	seen.waitForAll(t, third)
	p.quit(t)

	dataflowtest.Run(t, func(g *dataflow.Graph) {
		transfer.WriteDirectory(ReadOpenMSI(g, "in", topic, kafka.UntilEnd[transfer.Chunk]()), "archive", to)
	})
	contents{"run/grown": long, "run/shrunk": short, "run/replaced": other, "top level": short}.want(t, to)
}

// theirSize is the size of the chunks that the real program sends.
const theirSize = 64 << 10

// An observer sees the chunks that arrive in a topic.
type observer struct {
	client *kgo.Client
	chunks map[string]map[int]bool // by path and hash, the numbers of the chunks
}

func observe(t *testing.T, topic kafka.Topic) *observer {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(topic.Cluster.Brokers...), kgo.ConsumeTopics(topic.Name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &observer{client, map[string]map[int]bool{}}
}

// waitForAll waits until all chunks of the files are in the topic.
func (o *observer) waitForAll(t *testing.T, files contents) {
	t.Helper()
	for path, content := range files {
		o.waitFor(t, path, content, (len(content)+theirSize-1)/theirSize)
	}
}

// waitFor waits until n chunks of a file are in the topic.
func (o *observer) waitFor(t *testing.T, path string, content []byte, n int) {
	t.Helper()
	hash := sha512.Sum512(content)
	for len(o.chunks[path+string(hash[:])]) < n {
		fetches := o.client.PollFetches(t.Context())
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			var k transfer.Chunk
			if err := decodeOpenMSI(kafka.Record{Value: r.Value}, &k); err != nil {
				t.Error(err)
			}
			version := k.Path + string(k.FileHash)
			if o.chunks[version] == nil {
				o.chunks[version] = map[int]bool{}
			}
			o.chunks[version][k.Index] = true
		})
	}
}

// waitFor waits for a line with the text in the output of the program.
func (p *program) waitFor(t *testing.T, text string) {
	t.Helper()
	for line := range p.lines {
		t.Log(line)
		if strings.Contains(line, text) {
			return
		}
	}
	t.Fatalf("the program has ended without a line that contains %q", text)
}

// quit ends the program after it has done its work.
func (p *program) quit(t *testing.T) {
	t.Helper()
	if _, err := io.WriteString(p.input, "quit\n"); err != nil {
		t.Fatal(err)
	}
	for line := range p.lines {
		t.Log(line)
	}
	if err := p.Wait(); err != nil {
		t.Error(err)
	}
}
