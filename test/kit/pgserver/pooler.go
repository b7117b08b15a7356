//go:build linux

package pgserver

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A Pooler is a PgBouncer in transaction mode. It belongs to one test, and ends with it.
type Pooler struct {
	URL string // of the database through the pooler

	server *Server // has its directory, port and process
}

// Transactions take the open sessions in turns, which shows any reliance on one.
const poolerConfig = `[databases]
* = host=%s port=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = scram-sha-256
auth_file = users
pool_mode = transaction
server_round_robin = 1
min_pool_size = 3
%s
`

// StartPooler starts a pooler for the user of a URL. Settings are further lines of pgbouncer.ini.
func StartPooler(t testing.TB, database string, settings ...string) *Pooler {
	t.Helper()
	u, s := parseURL(t, database), newServer(t)
	for name, text := range map[string]string{
		"pgbouncer.ini": fmt.Sprintf(poolerConfig, u.Hostname(), u.Port(), s.Port, strings.Join(settings, "\n")),
		"users":         fmt.Sprintf("%q %q\n", u.User.Username(), Password),
	} {
		if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	u.Host = s.Address()
	p := &Pooler{URL: u.String(), server: s}
	t.Cleanup(p.Kill)
	p.Start()
	return p
}

// Start starts a pooler that was killed, and waits until it listens.
func (p *Pooler) Start() {
	s := p.server
	s.t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer"
	}
	cmd := exec.Command(program, "pgbouncer.ini")
	cmd.Dir, cmd.SysProcAttr = s.Dir, &syscall.SysProcAttr{Credential: owner(), Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		s.t.Fatalf("%v; install PgBouncer, such as Debian's package pgbouncer", err)
	}
	s.process = cmd
	err = wait.Until(nil, func() (bool, any) {
		conn, err := net.Dial("tcp", s.Address())
		if err == nil {
			conn.Close()
		}
		return err == nil, err
	})
	if err != nil {
		s.t.Fatalf("PgBouncer has not started: %v", err)
	}
}

// Kill ends the pooler and all its connections.
func (p *Pooler) Kill() { p.server.end(syscall.SIGKILL) }
