//go:build linux

package truth

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/flyball-stream/flyball/dataflow/postgres/internal/pgtest"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
)

// An observer judges all that a job publishes. Each write to the source must go through it.
type observer struct {
	t     *testing.T
	ctx   context.Context
	stop  func() // ends the goroutines, and waits for them
	group sync.WaitGroup

	// mu is held from a write until its answers are in the history, so nothing is judged without them.
	mu       sync.Mutex
	conn     *pgx.Conn
	commit   int
	versions []int               // of the job, for which answers are computed
	history  map[string][]answer // by query
	views    []*view
	tally    tally
}

// A tally sums up an observer's verdicts.
type tally struct {
	commits, lookups, unavailable int
	faults                        map[*view]error // the first of each view
}

// observe starts to judge the targets in a database, and the tables that are served at some addresses.
func observe(t *testing.T, db pgtest.DB, addresses []string) *observer {
	ctx, cancel := context.WithCancel(t.Context())
	o := &observer{t: t, ctx: ctx, conn: db.Connect(), history: map[string][]answer{}}
	o.stop = func() {
		cancel()
		o.group.Wait()
	}
	t.Cleanup(o.stop)
	o.takeTally()
	o.expect(firstVersion)

	targets := map[string]*view{}
	var served []*view
	for query, keys := range servedKeys {
		before, err := o.query("TABLE " + query)
		if err != nil {
			t.Fatal(err)
		}
		targets[query] = &view{query: query, before: before, shown: before}
		o.views = append(o.views, targets[query])
		for _, key := range keys {
			served = append(served, &view{query: query, key: key})
		}
	}
	o.views = append(o.views, served...)

	db.Exec("SELECT pg_create_logical_replication_slot('observer', 'test_decoding')")
	decoder := exec.CommandContext(ctx, pgserver.Program(t, "pg_recvlogical"),
		"--dbname", db.URL, "--slot", "observer", "--start", "--no-loop", "--file", "-")
	o.group.Go(func() { o.check(o.followTargets(decoder, targets)) })
	for _, v := range served {
		o.repeat(func(i int) { o.lookUp(addresses[i%len(addresses)], v) })
	}
	return o
}

// repeat calls f with 0, 1, 2 and so on in the background, more than once in each checkpoint interval.
func (o *observer) repeat(f func(int)) {
	o.group.Go(func() {
		for i := 0; o.ctx.Err() == nil; i++ {
			f(i)
			<-time.After(interval / 3)
		}
	})
}

func (o *observer) check(err error) {
	if err != nil && o.ctx.Err() == nil {
		o.t.Errorf("observer: %v", err)
	}
}

// expect sets the versions of the job whose answers are right from now on.
func (o *observer) expect(versions ...int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.versions = versions
	o.recordAnswers()
}

// write commits statements in one transaction.
func (o *observer) write(statements ...string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, err := o.conn.Exec(o.ctx, strings.Join(statements, ";"))
	o.check(err)
	o.recordAnswers()
}

func (o *observer) recordAnswers() {
	const divisionByZero = "22012"
	o.commit++
	for _, version := range o.versions {
		for name, text := range queries(version) {
			result, err := o.query(text)
			if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == divisionByZero {
				continue
			}
			o.check(err)
			o.history[name] = append(o.history[name], answer{moment{o.commit, version}, result})
		}
	}
}

// query returns the result of a query whose first column is its key.
func (o *observer) query(text string) (rows, error) {
	all := rows{}
	result := o.conn.PgConn().ExecParams(o.ctx, text, nil, nil, nil, nil).Read()
	for _, row := range result.Rows {
		all[string(row[0])] = string(bytes.Join(row[1:], []byte(" ")))
	}
	return all, result.Err
}

var (
	changePattern = regexp.MustCompile(`^table public\.(\w+): (\w+): `)
	valuePattern  = regexp.MustCompile(`:\s*(-?\d+|null)`)
)

// values returns the columns of a row of integers, which is in JSON or in the format of test_decoding.
func values(row string) (columns []string) {
	for _, m := range valuePattern.FindAllStringSubmatch(row, -1) {
		columns = append(columns, m[1])
	}
	return columns
}

// followTargets replays the output of test_decoding, and judges a target at each commit that has written to it.
func (o *observer) followTargets(decoder *exec.Cmd, targets map[string]*view) error {
	out, err := decoder.StdoutPipe()
	if err != nil {
		return err
	}
	if err := decoder.Start(); err != nil {
		return err
	}
	written := map[*view]rows{}
	for lines := bufio.NewReader(out); ; {
		line, err := lines.ReadString('\n')
		if err != nil {
			return fmt.Errorf("read the WAL: %w", errors.Join(err, decoder.Wait()))
		}
		if strings.HasPrefix(line, "COMMIT") {
			for v, shown := range written {
				o.judge(v, shown)
			}
			clear(written)
		}
		change := changePattern.FindStringSubmatch(line)
		if change == nil || targets[change[1]] == nil {
			continue
		}

		v := targets[change[1]]
		if written[v] == nil {
			written[v] = maps.Clone(v.shown)
		}
		switch columns := values(line); change[2] {
		case "TRUNCATE":
			clear(written[v])
		case "DELETE":
			delete(written[v], columns[0])
		default:
			written[v][columns[0]] = strings.Join(columns[1:], " ")
		}
	}
}

// lookUp judges one answer of a served table, which may also be unavailable.
func (o *observer) lookUp(address string, v *view) {
	r := get(o.ctx, address, "/jobs/"+jobName+"/tables/served_"+v.query+"/"+v.key)
	switch {
	case r.status == http.StatusOK:
		o.judge(v, rows{v.key: strings.Join(values(r.body)[1:], " ")})
	case r.status == http.StatusNotFound && r.header.Get("Flyball-Checkpoint") != "":
		o.judge(v, rows{})
	case r.status == 0, r.status == http.StatusNotFound, r.status == http.StatusServiceUnavailable:
		o.mu.Lock()
		defer o.mu.Unlock()
		o.tally.unavailable++
	default:
		o.check(fmt.Errorf("%v: status %d: %s", v, r.status, r.body))
	}
}

func (o *observer) judge(v *view, shown rows) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if v.key == "" {
		o.tally.commits++
	} else {
		o.tally.lookups++
	}
	if err := v.show(o.history[v.query], shown); err != nil && o.tally.faults[v] == nil {
		o.tally.faults[v] = err
	}
}

// takeTally returns the verdicts since the last call.
func (o *observer) takeTally() tally {
	o.mu.Lock()
	defer o.mu.Unlock()
	taken := o.tally
	o.tally = tally{faults: map[*view]error{}}
	return taken
}

func (o *observer) lastCommit() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.commit
}

// behind returns the views that do not show the answer of a moment or of a later one.
func (o *observer) behind(m moment) (views []*view) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, v := range o.views {
		if _, ok := v.find(o.history[v.query], m); !ok {
			views = append(views, v)
		}
	}
	return views
}
