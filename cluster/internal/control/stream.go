package control

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/flyball-stream/flyball/actors/env"
	"github.com/flyball-stream/flyball/cluster/link"
	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// streams has the connections of raft with other nodes. Commands for the leader use connections of the same kind. It
// implements [raft.StreamLayer].
type streams struct {
	*Control
	accepted chan net.Conn // for raft
}

func newStreams(c *Control) *streams { return &streams{c, make(chan net.Conn)} }

// serve accepts connections until the node closes.
func (s *streams) serve() {
	for s.ctx.Err() == nil {
		conn, err := s.Listener.Accept()
		if err == nil {
			s.running.Go(func() { s.answer(link.Bind(s.ctx, conn)) })
			continue
		}
		if errors.Is(err, net.ErrClosed) {
			return
		}
		env.Wait(s.ctx, 100*time.Millisecond)
	}
}

// answer reads the purpose of a connection. It proposes a command itself, and gives all other connections to raft.
func (s *streams) answer(conn net.Conn) {
	var call controlv1.Call
	_ = conn.SetDeadline(time.Now().Add(s.Timeouts.Answer))
	err := protodelim.UnmarshalFrom(unbuffered{conn}, &call)
	if err == nil && call.To != s.id {
		err = fmt.Errorf("this is %s, not %s", s.id, call.To)
	}
	if err == nil && call.Command != nil {
		answer := s.propose(call.Command)
		_ = conn.SetDeadline(time.Now().Add(s.Timeouts.Answer))
		_, _ = protodelim.MarshalTo(conn, answer) // after an error the caller asks again
		_ = conn.Close()
		return
	}
	if err == nil {
		err = s.joinCluster(call.Cluster)
	}
	if err != nil {
		s.Log.Debug("refused a connection of consensus", "from", conn.RemoteAddr(), "err", err)
		_ = conn.Close()
		return
	}

	_ = conn.SetDeadline(time.Time{})
	select {
	case s.accepted <- conn:
	case <-s.ctx.Done():
	}
}

// call opens a connection to a node, and sends a command, nil for a connection of raft.
func (s *streams) call(ctx context.Context, to Node, command *controlv1.Command) (net.Conn, error) {
	call := &controlv1.Call{To: to.ID, Cluster: s.State().Cluster, Command: command}
	if call.Cluster == "" {
		return nil, fmt.Errorf("call node %s: this one belongs to no cluster yet", to.Name)
	}
	conn, err := s.dial(ctx, to)
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline)
	}
	if _, err := protodelim.MarshalTo(conn, call); err != nil {
		return nil, errors.Join(fmt.Errorf("call node %s: %w", to.Name, err), conn.Close())
	}
	return conn, nil
}

func (s *streams) dial(ctx context.Context, to Node) (net.Conn, error) {
	if to.ID == s.id {
		here, there := net.Pipe()
		s.running.Go(func() { s.answer(link.Bind(s.ctx, there)) })
		return link.Bind(s.ctx, here), nil
	}
	s.mu.Lock()
	for _, n := range s.nodes {
		if n.ID == to.ID { // raft may have an old address
			to.Address = n.Address
		}
	}
	s.mu.Unlock()
	conn, err := s.Open(ctx, to.Address)
	if err != nil {
		return nil, err
	}
	return link.Bind(s.ctx, conn), nil
}

// Dial implements [raft.StreamLayer].
func (s *streams) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	conn, err := s.call(ctx, parseNode(to), nil)
	if err != nil {
		return nil, err
	}
	return conn, conn.SetDeadline(time.Time{})
}

// Accept implements [net.Listener].
func (s *streams) Accept() (net.Conn, error) {
	select {
	case conn := <-s.accepted:
		return conn, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener]. The node closes the real listener.
func (s *streams) Close() error {
	s.cancel()
	return nil
}

// Addr implements [net.Listener].
func (s *streams) Addr() net.Addr { return addr(s.Self().serverAddress()) }

type addr string

func (addr) Network() string  { return "control" }
func (a addr) String() string { return string(a) }

// unbuffered reads no byte more than the message, because raft reads the rest.
type unbuffered struct{ net.Conn }

func (u unbuffered) ReadByte() (byte, error) {
	var b [1]byte
	_, err := u.Read(b[:])
	return b[0], err
}
