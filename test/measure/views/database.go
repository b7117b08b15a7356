package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

//go:embed schema.sql
var schema string

var views = []string{"by_day", "by_customer"}

// A database is a URL.
type database string

func newDatabase(ctx context.Context) (db database, drop func() error, err error) {
	server, name := database(os.Getenv("POSTGRES_URL")), fmt.Sprint("measure_views_", os.Getpid())
	u, err := url.Parse(string(server))
	if err != nil || server == "" {
		return "", nil, errors.New("POSTGRES_URL is no URL; run make measure NAME=views")
	}
	u.Path = "/" + name
	_, err = server.run(ctx, "CREATE DATABASE "+name)
	return database(u.String()), func() error {
		_, err := server.run(context.WithoutCancel(ctx), "DROP DATABASE "+name+" (FORCE)")
		return err
	}, err
}

// run runs statements in one session, and returns their rows as lines of words.
func (db database) run(ctx context.Context, statements string) (string, error) {
	psql := exec.CommandContext(ctx, filepath.Join(os.Getenv("POSTGRES_PROGRAMS"), "psql"),
		"-XAtq", "-F", " ", "-v", "ON_ERROR_STOP=1", string(db))
	psql.Stdin = strings.NewReader(statements)
	out, err := psql.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("psql: %w: %s", err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// selectCPU selects the ID and the CPU time of each process of the server.
const selectCPU = `SELECT pid, split_part(pg_read_file('/proc/' || pid || '/schedstat', true), ' ', 1)::float8 / 1e9
	FROM pg_stat_activity`

// refresh refreshes the views in a new session.
func (db database) refresh(ctx context.Context, how string) (c cost, err error) {
	statements := "SET max_parallel_workers_per_gather = 0; SET max_parallel_maintenance_workers = 0;"
	for _, view := range views {
		statements += fmt.Sprintf("REFRESH MATERIALIZED VIEW %s %s;", how, view)
	}
	began := time.Now()
	out, err := db.run(ctx, statements+selectCPU+" WHERE pid = pg_backend_pid()")
	if err != nil {
		return c, err
	}
	c.Elapsed = time.Since(began).Seconds()
	_, err = fmt.Sscan(out, new(int), &c.CPU)
	return c, err
}

// sampleSessions updates the CPU times of the database's other sessions, by process.
func (db database) sampleSessions(ctx context.Context, times map[int]float64) error {
	out, err := db.run(ctx, selectCPU+" WHERE datname = current_database() AND application_name <> 'psql' "+
		"AND backend_type <> 'autovacuum worker'")
	for line := range strings.Lines(out) {
		var pid int
		var seconds float64
		if _, err := fmt.Sscan(line, &pid, &seconds); err == nil { // otherwise the process has just ended
			times[pid] = seconds
		}
	}
	return err
}

// isLoaded reports whether the tables of all views exist and have rows.
func (db database) isLoaded(ctx context.Context) bool {
	for _, view := range views {
		if out, _ := db.run(ctx, "SELECT EXISTS (TABLE "+view+"_live)"); out != "t" {
			return false
		}
	}
	return true
}

// compare returns an error if a table differs from its view.
func (db database) compare(ctx context.Context) error {
	for _, view := range views {
		n, err := db.run(ctx, fmt.Sprintf(`SELECT count(*) FROM ((TABLE %[1]s EXCEPT ALL TABLE %[1]s_live)
			UNION ALL (TABLE %[1]s_live EXCEPT ALL TABLE %[1]s)) AS difference`, view))
		if err != nil {
			return err
		}
		if n != "0" {
			return fmt.Errorf("%s differs from its table in %s rows", view, n)
		}
	}
	return nil
}
