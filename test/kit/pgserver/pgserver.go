//go:build linux

package pgserver

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// Program returns the path of a program of PostgreSQL, such as pgbench.
func Program(t testing.TB, name string) string {
	t.Helper()
	dir := os.Getenv("POSTGRES_PROGRAMS")
	if dir == "" {
		root := output(t, exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/flyball-stream/flyball"))
		dir = output(t, exec.Command(filepath.Join(root, "test/servers/postgres.sh"), "programs",
			filepath.Join(os.Getenv("HOME"), ".cache/flyball/servers/postgres")))
	}
	return filepath.Join(dir, name)
}

// SQL runs statements with psql, and returns the rows as lines with "|" between the columns.
func SQL(t testing.TB, url string, statements ...string) string {
	t.Helper()
	args := []string{"-XAtq", "-v", "ON_ERROR_STOP=1", "-d", url}
	for _, s := range statements {
		args = append(args, "-c", s)
	}
	return output(t, exec.Command(Program(t, "psql"), args...))
}

func output(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	var errors strings.Builder
	cmd.Stderr = &errors
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &errors)
	}
	return strings.TrimSuffix(string(out), "\n")
}

// Database returns the URL of a new database for a superuser. The end of the test drops it with its replication slots.
func Database(t testing.TB) string {
	t.Helper()
	if os.Getenv("POSTGRES_URL") == "" {
		return Start(t).URL()
	}
	return DatabaseWith(t, "")
}

// DatabaseWith is [Database] with some options of CREATE DATABASE.
func DatabaseWith(t testing.TB, options string) string {
	t.Helper()
	shared := os.Getenv("POSTGRES_URL")
	if shared == "" {
		shared = Start(t).URL()
	}
	u := parseURL(t, shared)
	name := "test_" + strings.ToLower(rand.Text())
	SQL(t, shared, "CREATE DATABASE "+name+" "+options)
	t.Cleanup(func() {
		SQL(t, shared, "ALTER DATABASE "+name+" ALLOW_CONNECTIONS false",
			"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '"+name+"'",
			"SELECT pg_terminate_backend(active_pid, 60000) FROM pg_replication_slots WHERE database = '"+name+"'",
			"DROP DATABASE "+name+" WITH (FORCE)", fmt.Sprintf(dropRoles, name))
	})
	u.Path = "/" + name
	return u.String()
}

// A Server belongs to one test, and ends with it. Its user postgres needs no password; other users need theirs.
type Server struct {
	Dir  string // of its data
	Port int    // on 127.0.0.1; it stays through restarts

	t       testing.TB
	process *exec.Cmd // nil while it is stopped
	frozen  []int     // IDs of processes
}

// Start starts a new server. Settings are lines of postgresql.conf, such as "wal_level = replica".
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	s := newServer(t)
	s.run("initdb", "-D", s.Dir, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
	rules := "host all,replication postgres 127.0.0.1/32 trust\nhost all,replication all 127.0.0.1/32 scram-sha-256\n"
	if err := os.WriteFile(filepath.Join(s.Dir, "pg_hba.conf"), []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	s.Configure("listen_addresses = '127.0.0.1'", "unix_socket_directories = ''", "wal_level = logical", "fsync = off",
		"shared_buffers = 32MB")
	s.Configure(settings...)
	s.Start()
	return s
}

func newServer(t testing.TB) *Server {
	dir, err := os.MkdirTemp("/tmp", "flyball-postgres.") // the owner may be unable to enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Dir: dir, Port: port.Number(t), t: t}
	t.Cleanup(func() {
		s.Crash()
		os.RemoveAll(dir)
	})
	if owner := owner(); owner != nil {
		if err := os.Chown(dir, int(owner.Uid), int(owner.Gid)); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// owner returns the user nobody for root, as whom PostgreSQL refuses to run, and otherwise nil.
func owner() *syscall.Credential {
	if os.Geteuid() != 0 {
		return nil
	}
	return &syscall.Credential{Uid: 65534, Gid: 65534}
}

func (s *Server) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(Program(s.t, program), args...)
	cmd.Dir = "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: owner(), Pdeathsig: syscall.SIGQUIT}
	return cmd
}

func (s *Server) run(program string, args ...string) { output(s.t, s.command(program, args...)) }

// Address returns the host and the port.
func (s *Server) Address() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(s.Port)) }

// URL returns the URL of the database postgres for the user postgres.
func (s *Server) URL() string { return "postgres://postgres@" + s.Address() + "/postgres" }

// Configure appends lines to postgresql.conf, for the next start.
func (s *Server) Configure(settings ...string) {
	f, err := os.OpenFile(filepath.Join(s.Dir, "postgresql.conf"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		s.t.Fatal(err)
	}
	defer f.Close()
	if _, err := fmt.Fprintln(f, strings.Join(settings, "\n")); err != nil {
		s.t.Fatal(err)
	}
}

// Start starts a server that is stopped, and waits until it accepts connections.
func (s *Server) Start() {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.t.TempDir(), "log"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	cmd := s.command("postgres", "-D", s.Dir, "-p", strconv.Itoa(s.Port))
	cmd.Stderr = log
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.process = cmd

	ready := Program(s.t, "pg_isready")
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(2 * time.Minute); exec.Command(ready, "-d", s.URL()).Run() != nil; {
		if now := <-tick.C; now.After(deadline) {
			text, _ := os.ReadFile(log.Name())
			s.t.Fatalf("the server has not started:\n%s", text)
		}
	}
}

// Stop ends all sessions and shuts the server down in order. It waits for the clients of replication.
func (s *Server) Stop() { s.end(syscall.SIGINT) }

// Crash ends the server without a shutdown. The next start recovers from the WAL.
func (s *Server) Crash() {
	for _, pid := range s.frozen { // they must do nothing more when they are resumed
		syscall.Kill(pid, syscall.SIGQUIT)
	}
	s.end(syscall.SIGQUIT)
}

func (s *Server) end(signal syscall.Signal) {
	if s.process != nil {
		s.process.Process.Signal(signal)
		s.Thaw()
		s.process.Wait()
		s.process = nil
	}
}

// Freeze suspends all processes of the server. Open connections neither answer nor close, and new ones hang.
func (s *Server) Freeze() {
	s.t.Helper()
	pid := s.process.Process.Pid
	s.FreezeProcess(pid)
	children := output(s.t, exec.Command("ps", "-o", "pid=", "--ppid", strconv.Itoa(pid))) // each has its own group
	for field := range strings.FieldsSeq(children) {
		if child, err := strconv.Atoi(field); err == nil {
			s.FreezeProcess(child)
		}
	}
}

// FreezeProcess suspends one process of the server, such as a sender of WAL.
func (s *Server) FreezeProcess(pid int) {
	if syscall.Kill(pid, syscall.SIGSTOP) == nil { // a session may just have ended
		s.frozen = append(s.frozen, pid)
	}
}

// Thaw resumes the suspended processes.
func (s *Server) Thaw() {
	for _, pid := range s.frozen {
		syscall.Kill(pid, syscall.SIGCONT)
	}
	s.frozen = nil
}

// Standby starts a server that follows s through a physical slot with the given name.
func (s *Server) Standby(slot string, settings ...string) *Server {
	s.t.Helper()
	standby := s.copy("--write-recovery-conf", "--create-slot", "--slot", slot)
	standby.Configure(settings...)
	standby.Start()
	return standby
}

// Promote makes a standby a primary, and waits until it accepts writes.
func (s *Server) Promote() { s.run("pg_ctl", "promote", "-w", "-t", "120", "-D", s.Dir) }

// Backup returns a stopped server with a copy of the data. To restore the backup, stop s, give its Port to the copy,
// and start that.
func (s *Server) Backup() *Server { return s.copy() }

// Volume returns a stopped server with a copy of the files of s, which must be stopped. Unlike a backup it has the slots.
func (s *Server) Volume() *Server { return s.VolumeFor(s.t) }

// VolumeFor is like [Server.Volume], but the copy belongs to another test. It is much faster than [Start].
func (s *Server) VolumeFor(t testing.TB) *Server {
	c := newServer(t)
	output(t, exec.Command("cp", "-a", s.Dir+"/.", c.Dir))
	return c
}

func (s *Server) copy(args ...string) *Server {
	c := newServer(s.t)
	c.run("pg_basebackup", append(args, "-d", s.URL(), "-D", c.Dir, "--checkpoint=fast", "--no-sync")...)
	return c
}
