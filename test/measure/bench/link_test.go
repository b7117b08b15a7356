package bench

import (
	"bufio"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/actors/wire"
	"github.com/flyball-stream/flyball/cluster/link"
	"github.com/flyball-stream/flyball/test/kit/authority"
	"github.com/flyball-stream/flyball/test/kit/process"
)

func TestMain(m *testing.M) { os.Exit(process.Main(m, runReceiver)) }

// The traffic of a shuffle with full batches.
const (
	frameBytes = 64 << 10
	frames     = 8 << 10 // in a round
	channels   = 4
	credit     = 8 // frames of a channel in flight
)

// receiverConfig configures the process that receives frames, over TCP from the address Bare and over links from the
// address Link.
type receiverConfig struct {
	Bare, Link string
	TLS        *link.Files
	Work       time.Duration // for each frame
}

// BenchmarkLink sends frames to another process under credits. The limit sends as many bytes over TCP, each frame
// after its length. If the link has TLS, the limit has package crypto/tls.
func BenchmarkLink(b *testing.B) {
	ca := authority.New(b)
	files := func(name string) *link.Files {
		cert, key := ca.Issue(b, name)
		return &link.Files{Certificate: cert, Key: key, Authorities: ca.Path}
	}
	b.Run("plain", func(b *testing.B) { benchmarkLink(b, nil, receiverConfig{}) })
	b.Run("tls", func(b *testing.B) { benchmarkLink(b, files("b"), receiverConfig{TLS: files("a")}) })
	b.Run("work", func(b *testing.B) { benchmarkLink(b, nil, receiverConfig{Work: 8 * time.Microsecond}) })
}

func benchmarkLink(b *testing.B, files *link.Files, other receiverConfig) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	n, err := link.New(link.Config{Name: "b", Peers: map[string]string{"a": ""}, Address: "127.0.0.1:0", TLS: files})
	if err != nil {
		b.Fatal(err)
	}
	defer n.Close()
	s := newSender(n)
	other.Bare, other.Link = l.Addr().String(), n.Addr().String()
	child := process.Start(b, other, 10*time.Minute)
	bare, err := l.Accept()
	if err != nil {
		b.Fatal(err)
	}
	if files != nil {
		bare = tls.Server(gather(bare), bareTLS(files))
	}
	<-s.joined
	compare(b, func() time.Duration { return sendBare(b, bare) }, s.send)
	b.ReportMetric(float64(s.credits.Load())/float64(s.batches), "credits/batch")
	b.ReportMetric(float64(s.batches)*frameBytes/s.took.Seconds()/1e6, "MB/s")
	_ = bare.Close()
	child.Wait(b, &struct{}{})
}

// bareTLS returns the link's settings for either end of the limit.
func bareTLS(f *link.Files) *tls.Config {
	c, err := f.Read()
	if err != nil {
		panic(err)
	}
	c.ServerName = "b"
	return c
}

// gathering is a connection that writes several records of TLS at once, as a link does. Without it the limit would be
// slower than the link.
type gathering struct {
	net.Conn
	out *bufio.Writer
}

func gather(c net.Conn) net.Conn { return gathering{c, bufio.NewWriterSize(c, 2*frameBytes)} }

func (g gathering) Write(b []byte) (int, error) { return g.out.Write(b) }

func (g gathering) Read(b []byte) (int, error) {
	if err := g.out.Flush(); err != nil {
		return 0, err
	}
	return g.Conn.Read(b)
}

// sendBare sends a round over a connection and waits for the answer.
func sendBare(b *testing.B, to net.Conn) time.Duration {
	frame := binary.LittleEndian.AppendUint32(nil, frameBytes)
	frame = append(frame, make([]byte, frameBytes)...)
	return timed(func() {
		for range frames {
			if _, err := to.Write(frame); err != nil {
				b.Fatal(err)
			}
		}
		if _, err := io.ReadFull(to, frame[:1]); err != nil {
			b.Fatal(err)
		}
	})
}

// sender sends rounds over a link.
type sender struct {
	silent
	peer    wire.Peer
	joined  chan struct{}
	limits  [channels]atomic.Uint64
	wake    [channels]chan struct{}
	credits atomic.Int64 // number of credit updates
	batches int
	took    time.Duration
	sent    [channels]uint64
}

func newSender(n *link.Network) *sender {
	s := &sender{peer: n.Peer("a"), joined: make(chan struct{})}
	for c := range s.wake {
		s.wake[c] = make(chan struct{}, 1)
		s.limits[c].Store(credit)
	}
	n.Serve(s)
	return s
}

func (s *sender) send() time.Duration {
	took := timed(func() {
		var all sync.WaitGroup
		for c := range s.sent {
			all.Go(func() { s.fill(c) })
		}
		all.Wait()
	})
	s.batches, s.took = s.batches+frames, s.took+took
	return took
}

// fill sends a channel's part of a round, and waits until the other process has processed all of it.
func (s *sender) fill(c int) {
	end := s.sent[c] + frames/channels
	for ; s.sent[c] < end; s.sent[c]++ {
		s.await(c, s.sent[c]+1)
		s.peer.SendFrame(wire.Frame{
			Kind: wire.Batch, Channel: uint32(c), Sequence: s.sent[c] + 1, Charge: frameBytes,
			Body: wire.Body(frameBytes)[:frameBytes],
		})
	}
	s.await(c, end+credit)
}

// await waits until the credits of a channel reach a limit.
func (s *sender) await(c int, limit uint64) {
	for s.limits[c].Load() < limit {
		<-s.wake[c]
	}
}

func (s *sender) Joined(string) { close(s.joined) }

func (s *sender) ReceiveCredits(_ string, b []byte) {
	s.credits.Add(1)
	for c := range s.limits {
		s.limits[c].Store(binary.LittleEndian.Uint64(b[8*c:]))
		select {
		case s.wake[c] <- struct{}{}:
		default:
		}
	}
}

// silent ignores all that a link receives.
type silent struct{}

func (silent) Joined(string)                           {}
func (silent) Lost(string, error)                      {}
func (silent) ReceiveMessage(string, []byte)           {}
func (silent) ReceiveFrame(string, wire.Frame)         {}
func (silent) AppendCredits(_ string, b []byte) []byte { return b }
func (silent) ReceiveCredits(string, []byte)           {}

// runReceiver is the other process.
func runReceiver(t receiverConfig) (struct{}, bool) {
	n, err := link.New(link.Config{
		Name: "a", Peers: map[string]string{"b": t.Link}, Address: "127.0.0.1:0", TLS: t.TLS,
	})
	if err != nil {
		panic(err)
	}
	defer n.Close()
	r := &receiver{receiverConfig: t, peer: n.Peer("b")}
	for c := range r.tasks {
		r.tasks[c] = make(chan wire.Frame, credit)
		go r.process(c)
	}
	n.Serve(r)
	bare, err := net.Dial("tcp", t.Bare)
	if err != nil {
		panic(err)
	}
	if t.TLS != nil {
		bare = tls.Client(gather(bare), bareTLS(t.TLS))
	}
	frame := make([]byte, 4+frameBytes)
	for i := 1; ; i++ {
		if _, err := io.ReadFull(bare, frame); err != nil {
			return struct{}{}, true
		}
		if i%frames == 0 {
			if _, err := bare.Write(frame[:1]); err != nil {
				panic(err)
			}
		}
	}
}

// receiver processes the frames of each channel in a goroutine.
type receiver struct {
	silent
	receiverConfig
	peer  wire.Peer
	tasks [channels]chan wire.Frame
	done  [channels]atomic.Uint64
}

func (r *receiver) ReceiveFrame(_ string, f wire.Frame) { r.tasks[f.Channel] <- f }

func (r *receiver) process(c int) {
	for f := range r.tasks[c] {
		for began := time.Now(); time.Since(began) < r.Work; {
		}
		wire.Release(f.Body)
		r.done[c].Store(f.Sequence)
		r.peer.AnnounceCredits()
	}
}

func (r *receiver) AppendCredits(_ string, b []byte) []byte {
	for c := range r.done {
		b = binary.LittleEndian.AppendUint64(b, r.done[c].Load()+credit)
	}
	return b
}
