//go:build linux

package pgserver

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/flyball-stream/flyball/test/kit/port"
	"github.com/flyball-stream/flyball/test/kit/wait"
)

// A Patroni is a cluster of three servers that Patroni manages, with one etcd and behind HAProxy. It belongs to one
// test, and ends with it.
type Patroni struct {
	Address string // of HAProxy, which leads to the primary
	Nodes   []*Node
}

// A Node is one Patroni and its server.
type Node struct {
	Name string

	server *Server // has the directory and port of the server, and the process of Patroni
	api    string
}

// Only wal_level differs from Patroni's defaults. The other parameters keep the server to its own directory.
const patroniConfig = `scope: test
name: %s
restapi: {listen: '%s', connect_address: '%[2]s'}
etcd3: {host: '%s'}
bootstrap:
  dcs: {postgresql: {parameters: {wal_level: logical}}}
  initdb: [{encoding: UTF8}, {locale: C}, no-sync]
postgresql:
  listen: '%s'
  connect_address: '%[4]s'
  data_dir: %s/data
  pgpass: %[5]s/pgpass
  bin_dir: %s
  authentication: {superuser: {username: postgres}, replication: {username: replicator, password: %s}}
  pg_hba: ['host all,replication all 127.0.0.1/32 trust']
  parameters: {unix_socket_directories: %[5]s}
`

// The health check is the same as in Patroni's haproxy.cfg.
const haproxyConfig = `global
  maxconn 200
defaults
  mode tcp
  retries 2
  timeout client 30m
  timeout connect 4s
  timeout server 30m
  timeout check 5s
listen primary
  bind %s
  option httpchk
  http-check expect status 200
  default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions
`

// StartPatroni starts a cluster, which then elects its first primary. It needs haproxy, and $PATRONI_PROGRAMS from
// test/servers/patroni.sh.
func StartPatroni(t testing.TB) *Patroni {
	t.Helper()
	etcd, client, peer := newServer(t), port.Reserve(t), "http://"+port.Reserve(t)
	etcd.launch(patroniProgram(t, "etcd"), "--data-dir", "data", "--initial-cluster", "default="+peer,
		"--listen-client-urls", "http://"+client, "--advertise-client-urls", "http://"+client,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)

	haproxy := newServer(t)
	p := &Patroni{Address: haproxy.Address()}
	config := fmt.Sprintf(haproxyConfig, p.Address)
	for _, name := range []string{"a", "b", "c"} {
		s, api := newServer(t), port.Number(t)
		n := &Node{Name: name, server: s, api: fmt.Sprint("127.0.0.1:", api)}
		s.write("patroni.yml", fmt.Sprintf(patroniConfig, name, n.api, client, s.Address(), s.Dir,
			filepath.Dir(Program(t, "postgres")), Password))
		t.Cleanup(n.Kill)
		n.Start()
		p.Nodes = append(p.Nodes, n)
		config += fmt.Sprintf("  server %s %s check port %d\n", name, s.Address(), api)
	}
	haproxy.write("haproxy.cfg", config)
	program, err := exec.LookPath("haproxy")
	if err != nil {
		program = "/usr/sbin/haproxy"
	}
	haproxy.launch(program, "-db", "-f", "haproxy.cfg")
	t.Cleanup(func() { haproxy.end(syscall.SIGKILL) })
	return p
}

func patroniProgram(t testing.TB, name string) string {
	dir := os.Getenv("PATRONI_PROGRAMS")
	if dir == "" {
		t.Fatal("set PATRONI_PROGRAMS to the output of test/servers/patroni.sh")
	}
	return filepath.Join(dir, name)
}

func (s *Server) write(name, text string) {
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
}

// launch starts another program than PostgreSQL as the process of s. A test that fails shows the end of its output.
func (s *Server) launch(program string, args ...string) {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.t.TempDir(), "log"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env = s.Dir, []string{"HOME=" + s.Dir, "PATH=/usr/bin:/bin"}
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: owner(), Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.process = cmd
	s.t.Cleanup(func() {
		if text, _ := os.ReadFile(log.Name()); s.t.Failed() {
			s.t.Logf("%s at %s:\n%s", filepath.Base(program), s.Address(), text[max(0, len(text)-2000):])
		}
	})
}

// Primary returns the node that passes the health check, or nil.
func (p *Patroni) Primary() *Node {
	for _, n := range p.Nodes {
		if resp, err := http.Get("http://" + n.api + "/primary"); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return n
			}
		}
	}
	return nil
}

// Address returns the host and the port of the node's server.
func (n *Node) Address() string { return n.server.Address() }

// Server returns the node's server, for [Server.FreezeProcess] and [Server.Thaw].
func (n *Node) Server() *Server { return n.server }

// Start starts a node that was killed, on an empty disk. By default Patroni does not rewind a former primary.
func (n *Node) Start() {
	s := n.server
	if err := os.RemoveAll(filepath.Join(s.Dir, "data")); err != nil {
		s.t.Fatal(err)
	}
	s.launch(patroniProgram(s.t, "patroni"), "patroni.yml")
}

// Kill ends Patroni and its server without a shutdown.
func (n *Node) Kill() {
	s := n.server
	if s.process == nil {
		return
	}
	s.process.Process.Kill()
	file := filepath.Join(s.Dir, "data/postmaster.pid")
	text, _ := os.ReadFile(file) // there may be no server yet
	line, _, _ := strings.Cut(string(text), "\n")
	postmaster, _ := strconv.Atoi(line)
	isRunning := postmaster > 0 && syscall.Kill(postmaster, syscall.SIGQUIT) == nil
	s.Crash()
	err := wait.Until(nil, func() (bool, any) {
		_, err := os.Stat(file)
		return !isRunning || err != nil, nil
	})
	if err != nil {
		s.t.Errorf("the server of node %s has not ended: %v", n.Name, err)
	}
}

// SwitchOver asks the primary n to hand over to another node, and waits for Patroni's answer.
func (n *Node) SwitchOver() {
	t := n.server.t
	t.Helper()
	resp, err := http.Post("http://"+n.api+"/switchover", "application/json",
		strings.NewReader(fmt.Sprintf(`{"leader": %q}`, n.Name)))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	// A switchover that is slow gets 503, and goes on.
	answer, _ := io.ReadAll(resp.Body)
	t.Logf("switchover: %s: %s", resp.Status, answer)
}
