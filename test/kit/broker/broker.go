//go:build linux

package broker

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/test/kit/port"
)

// A Kind is the name of a server in test/servers/brokers.sh.
type Kind string

// The kinds of servers that tests may share.
const (
	NATS      Kind = "nats"
	RabbitMQ  Kind = "rabbitmq"
	Mosquitto Kind = "mosquitto"
	Redis     Kind = "redis"
	MariaDB   Kind = "mariadb"
)

// The kinds of servers that each test starts for itself.
const (
	OldestNATS   Kind = "nats-oldest"
	OldestRedis  Kind = "redis-oldest"
	RabbitMQMQTT Kind = "rabbitmq-mqtt" // its address is that of the MQTT plugin
	Sentinel     Kind = "sentinel"
	MySQL        Kind = "mysql"
	portMapper   Kind = "epmd"
)

// Shared returns the address of the server that $BROKERS names. Without one, it starts a server for the test.
func Shared(t testing.TB, kind Kind) (address string) {
	t.Helper()
	for entry := range strings.FieldsSeq(os.Getenv("BROKERS")) {
		if address, ok := strings.CutPrefix(entry, string(kind)+"="); ok {
			return address
		}
	}
	return Start(t, kind).Address
}

// Program returns the path of a program that comes with a server, such as mosquitto_pub.
func Program(t testing.TB, kind Kind, name string) string {
	t.Helper()
	cmd := exec.Command(script(t), "install", installation(), string(kind))
	cmd.Stderr = t.Output()
	dir, err := cmd.Output()
	if err != nil {
		t.Fatalf("install %s: %v", kind, err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), name)
}

var findRoot = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/flyball-stream/flyball").Output()
})

func script(t testing.TB) string {
	t.Helper()
	root, err := findRoot()
	if err != nil {
		t.Fatalf("find the root module: %v", err)
	}
	return filepath.Join(strings.TrimSpace(string(root)), "test/servers/brokers.sh")
}

func installation() string {
	if dir := os.Getenv("BROKER_PROGRAMS"); dir != "" {
		return dir
	}
	return filepath.Join(os.Getenv("HOME"), ".cache/flyball/servers/brokers")
}

// A Server belongs to one test, and ends with it.
type Server struct {
	Dir     string // of its data and its log
	Address string // it stays through restarts

	t     testing.TB
	kind  Kind
	ports []string
	group int           // its process group, or 0 while it is stopped
	ended chan struct{} // closed when the server has exited
}

// Start starts a new server with the settings that the manual demands, and further lines of its configuration.
func Start(t testing.TB, kind Kind, settings ...string) *Server {
	t.Helper()
	s := newServer(t, kind)
	s.Configure(settings...)
	s.Start()
	return s
}

// StartWithDefaults is like [Start], but leaves out the settings that the manual demands.
func StartWithDefaults(t testing.TB, kind Kind, settings ...string) *Server {
	t.Helper()
	s := newServer(t, kind)
	s.write("defaults", "")
	s.Configure(settings...)
	s.Start()
	return s
}

func newServer(t testing.TB, kind Kind) *Server {
	s := &Server{Dir: t.TempDir(), t: t, kind: kind}
	for range 4 {
		s.ports = append(s.ports, strconv.Itoa(port.Number(t)))
	}
	s.Address = net.JoinHostPort("127.0.0.1", s.ports[0])
	t.Cleanup(s.Kill)
	return s
}

// Configure replaces the further lines of the configuration. They apply from the next start.
func (s *Server) Configure(settings ...string) {
	s.t.Helper()
	s.write("settings", strings.Join(settings, "\n")+"\n")
}

func (s *Server) write(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// guarded runs its arguments, and kills their process group when standard input ends. So a server does not outlive a
// test binary that is killed.
const guarded = `exec 3<&0; (cat <&3; kill -KILL 0) & exec "$@" </dev/null`

// Start starts a server that is stopped, and waits until it listens.
func (s *Server) Start() {
	s.t.Helper()
	s.launch()
	s.await()
}

// launch starts the server's process.
func (s *Server) launch() {
	s.t.Helper()
	log, err := os.OpenFile(filepath.Join(s.Dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	args := []string{"-c", guarded, "bash", script(s.t), "run", installation(), string(s.kind), s.Dir}
	cmd := exec.Command("bash", append(args, s.ports...)...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
	if _, err = cmd.StdinPipe(); err == nil {
		err = cmd.Start()
	}
	if err != nil {
		s.t.Fatal(err)
	}
	ended := make(chan struct{})
	s.group, s.ended = cmd.Process.Pid, ended
	go func() {
		_ = cmd.Wait() // the log has the cause
		close(ended)
	}()
}

// await waits until a server that has been launched listens.
func (s *Server) await() {
	s.t.Helper()
	for deadline := time.After(10 * time.Minute); !s.listens(); {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-s.ended:
			s.t.Fatalf("%s has exited:\n%s", s.kind, s.Log())
		case <-deadline:
			s.t.Fatalf("%s does not listen:\n%s", s.kind, s.Log())
		}
	}
}

func (s *Server) listens() bool {
	c, err := net.Dial("tcp", s.Address)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// Stop lets the server save its data and exit.
func (s *Server) Stop() {
	if s.group != 0 {
		_ = syscall.Kill(s.group, syscall.SIGTERM) // it may have exited
		<-s.ended
	}
	s.Kill()
}

// Kill ends the server and its children at once.
func (s *Server) Kill() {
	if s.group == 0 {
		return
	}
	s.signal(syscall.SIGKILL)
	<-s.ended
	for s.listens() { // a child may have the socket
		time.Sleep(10 * time.Millisecond)
	}
	s.group = 0
}

// Freeze makes the server hang with its connections open, until Thaw.
func (s *Server) Freeze() { s.signal(syscall.SIGSTOP) }

// Thaw ends a Freeze.
func (s *Server) Thaw() { s.signal(syscall.SIGCONT) }

func (s *Server) signal(signal syscall.Signal) {
	if s.group != 0 {
		_ = syscall.Kill(-s.group, signal) // all may have exited
	}
}

// Log returns what the server has printed.
func (s *Server) Log() string {
	text, err := os.ReadFile(filepath.Join(s.Dir, "log"))
	if err != nil {
		return fmt.Sprint("no log: ", err)
	}
	return string(text)
}
