//go:build linux

package connect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/sql"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A place has the files and the state of a job, and its output. In scripts, $DIR is its directory.
type place struct {
	*testing.T
	dir string

	job  *cluster.Job
	stop func() error

	mu  sync.Mutex
	out bytes.Buffer
}

func newPlace(t *testing.T) *place { return &place{T: t, dir: t.TempDir()} }

func (p *place) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.out.Write(b)
}

func (p *place) expand(s string) string { return strings.ReplaceAll(s, "$DIR", p.dir) }

func (p *place) flow(script string) *dataflow.Flow {
	return dataflow.Define("sql", dataflow.ExactlyOnce, func(g *dataflow.Graph, _ struct{}) {
		sql.Run(g, "job.sql", p.expand(script), All(p))
	})
}

// start starts a script on the place's state.
func (p *place) start(script string) error { return p.startIn(filepath.Join(p.dir, "state"), script) }

func (p *place) startIn(state, script string) error {
	ctx, cancel := context.WithCancel(context.Background())
	job, err := cluster.Start(ctx, p.flow(script), nil, cluster.Config{
		State: state, Interval: 100 * time.Millisecond, Parallelism: 2, RestartAttempts: -1, Inspect: "on",
	})
	if err != nil {
		cancel()
		return err
	}
	p.job, p.stop = job, func() error { cancel(); return job.Wait() }
	p.Cleanup(func() { cancel(); job.Wait() })
	return nil
}

// run runs a script to its end with new state.
func (p *place) run(script string) error {
	if err := p.startIn(p.TempDir(), script); err != nil {
		return err
	}
	return p.job.Wait()
}

func (p *place) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

// refuses checks that an error has some words.
func (p *place) refuses(err error, words ...string) {
	p.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			p.Errorf("got %v, want an error with %q", err, w)
		}
	}
}

// add appends to a file.
func (p *place) add(name, text string) {
	f, err := os.OpenFile(filepath.Join(p.dir, name), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	p.must(err)
	defer f.Close()
	_, err = f.WriteString(text)
	p.must(err)
}

// printed returns the sorted lines. Those with a sign are added up.
func (p *place) printed() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	counts := map[string]int{}
	for line := range strings.Lines(p.out.String()) {
		if line = strings.TrimSuffix(line, "\n"); strings.HasPrefix(line, "- ") {
			counts[line[2:]]--
		} else {
			counts[strings.TrimPrefix(line, "+ ")]++
		}
	}
	var lines []string
	for line, n := range counts {
		if n == 1 {
			lines = append(lines, line)
		} else if n != 0 {
			lines = append(lines, fmt.Sprint(n, " times ", line))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func (p *place) equal(got string, want ...string) {
	p.Helper()
	if want := strings.Join(want, "\n"); got != want {
		p.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// await waits until get returns some lines, while the job runs.
func (p *place) await(get func() string, want ...string) {
	p.Helper()
	ended, job := make(chan struct{}), p.job
	go func() {
		_ = job.Wait() // it is asked again below
		close(ended)
	}()
	err := wait.Until(ended, func() (bool, any) {
		got := get()
		return got == strings.Join(want, "\n"), "got\n" + got
	})
	if errors.Is(err, wait.ErrEnded) {
		p.Fatalf("the job has ended: %v", job.Wait())
	} else if err != nil {
		p.Fatalf("%v\nwant\n%s", err, strings.Join(want, "\n"))
	}
}

func (p *place) env(name string) string {
	if os.Getenv(name) == "" {
		p.Fatalf("%s is not set; test/servers/with.sh runs a command with all servers", name)
	}
	return os.Getenv(name)
}

// python runs a function of testdata/peers.py in the environment that a variable names.
func (p *place) python(variable string, args ...string) {
	p.Helper()
	python := filepath.Join(p.env(variable), "bin", "python")
	out, err := exec.CommandContext(p.Context(), python,
		append([]string{"testdata/peers.py"}, args...)...).CombinedOutput()
	if err != nil {
		p.Fatalf("%v: %s", err, out)
	}
}

func (p *place) build(script string) error {
	_, err := p.flow(script).Build(&struct{}{})
	return err
}

func TestSecretsAreRefused(t *testing.T) {
	p := newPlace(t)
	for _, options := range []string{
		`'postgres', url = 'postgres://app:hunter2@127.0.0.1/shop'`,
		`'postgres', url = 'postgres://app:hunter2/x@127.0.0.1/shop'`,
		`'postgres', url = 'postgres://127.0.0.1/shop?pass%77ord=hunter2'`,
		`'postgres', url = 'host=127.0.0.1 password = hunter2'`,
		`'postgres', password = hunter2`,
		`'kafka', brokers = 'app:hunter2@127.0.0.1:1'`,
		`'kafka', registry = 'http://127.0.0.1, http://app:hunter2@127.0.0.1'`,
		`'kafka', brokers = 'iam:hunter2@127.0.0.1:1'`,
		`'http', header."Authorization" = 'Bearer hunter2'`, `'http', token_params = 'a=b&client_secret=hunter2'`,
		`'kafka', registry_password = 'hunter2'`,
		`'kafka', tls_key = '-----BEGIN PRIVATE KEY-----hunter2'`,
		`'objects', path = 's3://id:hunter2@bucket/x'`, `'objects', secret_key = 'hunter2'`,
		`'objects', session_token = 'hunter2'`, `'http', client_secret = 'hunter2'`,
		`'http', url = 'http://hunter2@127.0.0.1/'`, `'http', url = 'http://127.0.0.1/?access_token=hunter2'`,
	} {
		err := p.build(`CREATE TABLE unused (n int) WITH (connector = ` + options + `); SELECT 1`)
		p.refuses(err, "job.sql:1:", "cannot have a secret")
		if strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("the error shows the secret: %v", err)
		}
	}
}

// TestBuildReadsNoSecret builds a script as the machine that submits it does.
func TestBuildReadsNoSecret(t *testing.T) {
	p := newPlace(t)
	p.must(p.build(`
		CREATE TABLE a (n int PRIMARY KEY) WITH (connector = 'postgres', url = 'env:NOT_SET');
		CREATE TABLE b (n int) WITH (connector = 'http', address = '127.0.0.1:1', token = '@$DIR/none');
		CREATE TABLE c WITH (connector = 'postgres', url = 'postgres://app@127.0.0.1:1/x',
			password = 'env:NOT_SET') AS TABLE b;
		CREATE TABLE d WITH (connector = 'kafka', brokers = '127.0.0.1:1',
			password = 'env:NOT_SET', key = 'n') AS TABLE a;
		CREATE TABLE e WITH (connector = 'http', url = 'env:NOT_SET') AS TABLE b;
		CREATE TABLE f WITH (connector = 'objects', endpoint = 'http://127.0.0.1:1', path = 's3://bucket/key=1',
			format = 'csv', access_key = 'id', secret_key = 'env:NOT_SET') AS TABLE b`))
}

func TestMistakes(t *testing.T) {
	const (
		source = `CREATE TABLE t (n int, at timestamp) WITH (connector = %s); TABLE t`
		keyed  = `CREATE TABLE t (n int PRIMARY KEY, at timestamp) WITH (connector = %s); TABLE t`
		sink   = `CREATE TABLE t WITH (connector = %s) AS SELECT 1 AS n, 2 AS "a b"`
		second = `CREATE TABLE u (n int PRIMARY KEY) WITH (connector = 'postgres', url = 'env:A'); TABLE u;` + keyed
		kafka  = `'kafka', brokers = '127.0.0.1:1', `
	)
	p := newPlace(t)
	for _, c := range [][3]string{
		{source, `'file'`, "option path: it is missing"},
		{source, `'file', path = 'in'`, "add format = 'csv'"},
		{source, `'file', path = 'a.json', header = false`, "option header: the table has no such option"},
		{source, `'file', path = 'a.csv', delimiter = ';;'`, "want one character"},
		{source, `'file', path = 'a.parquet', follow`, "cannot be followed"},
		{source, `'file', path = 'a', format = 'debezium'`, "declare its PRIMARY KEY"},
		{source, `'print'`, "cannot be read"},
		{source, kafka + `format = 'avro'`, "option registry: it is missing"},
		{source, kafka + `start = 'soon'`, "want 'earliest'"},
		{source, `'kafka', brokers = 'env:B'`, "write the value itself"},
		{source, `'objects', path = 's3://b/*/a.csv'`, "only its last part"},
		{keyed, `'postgres', url = 'env:A', event_time = 'at'`, "option event_time"},
		{second, `'postgres', url = 'env:B'`, "feed = 'second'"},
		{second, `'postgres', url = 'env:A', on_error = 'drop'`, "shares a feed"},
		{sink, `'file', path = 'a.csv', key = 'n'`, "changes = 'weights' or 'debezium'"},
		{sink, `'http', url = 'env:A', key = 'n'`, "changes = 'weights' or 'debezium'"},
		{sink, kafka + `format = 'debezium'`, "changes = 'debezium'"},
		{source, `'objects', path = 's3://b/*.csv', by_date = '2006/'`, "add follow = true"},
		{source, `'objects', path = 's3://b/*.csv', by_date = '2006/', follow`, "lateness = '1 hour'"},
		{keyed, `'file', path = 'a.json', splits = 1000`, "lose their order"},
		{sink, `'http', url = 'env:A', header.authorization = 'env:B'`, "token and token_header"},
		{sink, `'http', url = 'env:A', refuse_on = '4xx'`, "is no status"},
		{sink, kafka + `repeat_from = -1`, "not negative"},
		{sink, kafka + `format = 'protobuf'`, "can only be read"},
		{sink, kafka + `partition_by = 'm'`, `no column "m"`},
		{sink, kafka + `registry = 'http://127.0.0.1:1'`, `rename the column "a b"`},
	} {
		p.refuses(p.build(fmt.Sprintf(c[0], c[1])), "job.sql:1:", c[2])
	}
}

func TestCommitCosts(t *testing.T) {
	for options, want := range map[string]operator.CommitCost{
		"'print'":                                       operator.Cheap,
		"'discard'":                                     operator.Cheap,
		"'http', url = 'http://localhost/'":             operator.Cheap,
		"'postgres', url = 'postgres:///db'":            operator.Cheap,
		"'postgres', url = 'postgres:///db', key = 'n'": operator.Cheap,
		"'file', path = '$DIR/out.csv'":                 operator.KeptOpen,
		"'file', path = '$DIR/out.jsonl'":               operator.KeptOpen,
		"'file', path = '$DIR/out.csv.gz'":              operator.Costly,
		"'file', path = '$DIR/out.parquet'":             operator.Costly,
	} {
		p := newPlace(t)
		query := "SELECT n FROM t"
		if strings.Contains(options, "key") {
			query += " GROUP BY n"
		}
		f := p.flow(`CREATE TABLE t (n bigint) WITH (connector = 'file', path = '$DIR/in.csv');
			CREATE TABLE u WITH (connector = ` + options + `) AS ` + query)
		g, err := f.Build(f.Params())
		p.must(err)
		got := operator.Costly
		for _, s := range g.Steps {
			if c, ok := operator.As[operator.CommitCoster](s.Sink); ok {
				got = c.CommitCost()
			}
		}
		if got != want {
			t.Errorf("%s: got the cost %d, want %d", options, got, want)
		}
	}
}
