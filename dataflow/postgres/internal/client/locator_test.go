//go:build linux

package client

import (
	"context"
	"errors"
	"io"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/test/kit/long"
	"github.com/flyball-stream/flyball/test/kit/pgserver"
	"github.com/flyball-stream/flyball/test/kit/proxy"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

func init() {
	limits.period, limits.silence, limits.stall = 250*time.Millisecond, 4*time.Second, time.Second
}

const ofPrimary = "/postgres?target_session_attrs=primary"

// dialerOf returns a dialer that would wait an hour for a silent host.
func dialerOf(address string) *Dialer {
	return &Dialer{Settings: Basic, Config: func() (*pgx.ConnConfig, error) {
		return pgx.ParseConfig("postgres://postgres@" + address + "&connect_timeout=3600")
	}}
}

// reach connects, and checks that the server is the wanted one.
func reach(t *testing.T, d *Dialer, want *pgserver.Server) *pgx.Conn {
	t.Helper()
	conn, err := d.Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { HangUp(conn) })
	var dir string
	if err := conn.QueryRow(t.Context(), "SHOW data_directory").Scan(&dir); err != nil || dir != want.Dir {
		t.Fatalf("reached the server in %s, want %s; %v", dir, want.Dir, err)
	}
	return conn
}

func wantEnd(t *testing.T, conn *pgx.Conn, query string, cause error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := conn.Exec(ctx, query)
	if got := backendOf(conn).socket.cause.Load(); got == nil || *got != cause || !IsLost(err) {
		t.Fatalf("the request has ended with %v, want %v", err, cause)
	}
}

func wantFormer(t *testing.T, d *Dialer) {
	t.Helper()
	_, err := d.Dial(t.Context())
	if e, ok := errors.AsType[*LoginError](err); !ok || e.IsRefusal || !errors.Is(err, errFormer) {
		t.Fatalf("got %v, want an outage because of a former primary", err)
	}
}

// A valve is a proxy that swallows the requests of the connections up to some number.
type valve struct {
	*proxy.Proxy
	opened, shut atomic.Int64
}

func newValve(t *testing.T, server string) *valve {
	v := new(valve)
	v.Proxy = proxy.Intercept(t, server, func(client, server net.Conn) {
		number, b := v.opened.Add(1), make([]byte, 1<<16)
		defer server.Close()
		for {
			n, err := client.Read(b)
			if err != nil {
				return
			}
			if number <= v.shut.Load() {
				io.Copy(io.Discard, client)
				return
			}
			server.Write(b[:n])
		}
	})
	return v
}

func (v *valve) shutOpen() { v.shut.Store(v.opened.Load()) }
func (v *valve) shutAll()  { v.shut.Store(1 << 62) }

// forget makes the process new to a database.
func forget(d *Dialer) {
	config, _ := d.Config()
	l := locatorOf(config)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.servers = succession{}
}

func TestFailover(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	a := pgserver.Start(t)
	backup, b := a.Backup(), a.Standby("b")
	pgserver.SQL(t, a.URL(), "CREATE TABLE t ()")
	toA, single := newValve(t, a.Address()), newValve(t, a.Address())
	hosts := dialerOf(a.Address() + "," + b.Address() + ofPrimary)
	silent := dialerOf(toA.Address + "," + b.Address() + ofPrimary)
	proxied := dialerOf(single.Address + ofPrimary)
	lookup := dialerOf(a.Address() + "," + b.Address() + "/postgres?application_name=lookup")
	lookup.IsWatched = true
	answering, hanging, behindProxy := reach(t, hosts, a), reach(t, silent, a), reach(t, proxied, a)
	looking := reach(t, lookup, a)

	b.Promote()
	toA.shutAll()
	single.shutOpen()
	single.SetServer(b.Address())
	wantEnd(t, answering, "SELECT pg_sleep(3600)", errReplaced)
	wantEnd(t, looking, "SELECT pg_sleep(3600)", errReplaced)
	wantEnd(t, behindProxy, "SELECT", errReplaced)
	if _, err := hanging.Exec(t.Context(), "SELECT"); !IsLost(err) {
		t.Errorf("the request to the silent host has ended with %v", err)
	}
	for _, d := range []*Dialer{hosts, silent, proxied, lookup} {
		HangUp(reach(t, d, b))
	}
	for _, d := range []*Dialer{hosts, silent} {
		forget(d)
		HangUp(reach(t, d, b))
	}

	b.Stop()
	single.SetServer(a.Address())
	wantFormer(t, hosts)
	wantFormer(t, proxied)
	a.Stop()
	a.Configure("default_transaction_read_only = on")
	a.Start()
	wantFormer(t, hosts)
	wantFormer(t, dialerOf(b.Address()+","+a.Address()+"/postgres?target_session_attrs=primary&search_path=other"))
	b.Start()
	HangUp(reach(t, hosts, b))

	backup.Start()
	single.SetServer(backup.Address())
	reach(t, proxied, backup)
}

// TestSteer opens connections as a pool does, while the former primary still takes writes.
func TestSteer(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	a := pgserver.Start(t)
	b := a.Standby("b")
	connect := func(first, second, want *pgserver.Server) *pgx.Conn {
		t.Helper()
		config, err := pgx.ParseConfig("postgres://postgres@" + first.Address() + "," + second.Address() + "/postgres")
		if err == nil {
			err = Steer(t.Context(), config, time.Hour)
		}
		if err != nil {
			t.Fatal(err)
		}
		conn, err := pgx.ConnectConfig(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { HangUp(conn) })
		var dir string
		if err := conn.QueryRow(t.Context(), "SHOW data_directory").Scan(&dir); err != nil || dir != want.Dir {
			t.Fatalf("reached the server in %s, want %s; %v", dir, want.Dir, err)
		}
		return conn
	}

	conn := connect(b, a, a)
	b.Promote()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if _, err := conn.Exec(ctx, "SELECT pg_sleep(3600)"); !IsLost(err) || ctx.Err() != nil {
		t.Fatalf("the request to the former primary has ended with %v", err)
	}
	HangUp(connect(a, b, b))
	forget(dialerOf(a.Address() + "," + b.Address() + ofPrimary))
	connect(a, b, b)
}

func TestLostRequests(t *testing.T) {
	long.Gate(t)
	t.Parallel()
	s := pgserver.Start(t)
	v := newValve(t, s.Address())
	d := dialerOf(v.Address + ofPrimary)
	conn := reach(t, d, s)
	if _, err := conn.Exec(t.Context(), "SELECT pg_sleep($1)", 1.25*limits.silence.Seconds()); err != nil {
		t.Fatalf("a long request: %v", err)
	}
	v.shutOpen()
	wantEnd(t, conn, "SELECT", errStalled)
	conn = reach(t, d, s)
	v.shutAll()
	wantEnd(t, conn, "SELECT", errSilent)
}

func TestLookupRemembersHost(t *testing.T) {
	t.Parallel()
	config, err := pgx.ParseConfig(pgserver.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	v := newValve(t, hostOf(config))
	v.shutAll()
	d := &Dialer{Settings: Basic, Config: func() (*pgx.ConnConfig, error) {
		return pgx.ParseConfig("postgres://" + config.User + ":" + config.Password + "@" + v.Address + "," +
			hostOf(config) + "/" + config.Database +
			"?target_session_attrs=prefer-standby&connect_timeout=2&sslmode=disable")
	}}
	var tries [2]int64
	for i := range tries {
		conn, err := d.Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		HangUp(conn)
		tries[i] = v.opened.Load()
	}
	if tries[0] == 0 || tries[1] != tries[0] {
		t.Errorf("the silent host has had %v tries after each connection", tries)
	}
}

func TestIdentifyWithoutRights(t *testing.T) {
	long.Gate(t)
	s := pgserver.Start(t)
	pgserver.SQL(t, s.URL(), "CREATE ROLE app LOGIN PASSWORD 'secret'",
		"REVOKE EXECUTE ON FUNCTION pg_control_system FROM PUBLIC", "ALTER FUNCTION pg_walfile_name RENAME TO gone")
	conn, err := dialerOf(s.Address() + ofPrimary + "&user=app&password=secret").Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var got, want Identity
	err = DryRun(t.Context(), conn, func() (err error) {
		got, err = Identify(t.Context(), conn)
		return errors.Join(err, conn.QueryRow(t.Context(), "SELECT "+StartedSQL).Scan(&want.Started))
	})
	if err != nil || got != want {
		t.Errorf("got %+v, want %+v; %v", got, want, err)
	}

	HangUp(conn)
	if err := wait.Until(nil, func() (bool, any) {
		stacks := make([]byte, 1<<20)
		return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "client.(*locator)"), "the watch runs"
	}); err != nil {
		t.Error(err)
	}
}
