package link

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/flyball-stream/flyball/actors/wire"
	linkv1 "github.com/flyball-stream/flyball/proto/link/v1"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestSendQueue queues random items while packets are sent. The items of each channel must arrive in order, complete
// and once.
func TestSendQueue(t *testing.T) {
	long.Gate(t)
	for seed := range uint64(15) {
		r := rand.New(rand.NewPCG(seed, 0))
		var q sendQueue
		var bytes bytes.Buffer
		queued, came := map[channel][]wire.Frame{}, map[channel][]wire.Frame{}
		for range 200 {
			if r.IntN(2) == 0 {
				c := channel{job: r.Uint64N(2), number: r.Uint32N(3)}
				f := wire.Frame{Kind: wire.Mark, Job: c.job, Channel: c.number, Sequence: r.Uint64()}
				f.Body = binary.LittleEndian.AppendUint64(make([]byte, r.IntN(2)*r.IntN(3*maxPart)), r.Uint64())
				q.push(c, item{kind: frameKind, frame: f})
				queued[c] = append(queued[c], f)
				continue
			}
			sendAll(t, &q, &bytes, 1)
		}
		sendAll(t, &q, &bytes, 1<<30)

		for in, parts := bufio.NewReader(&bytes), (assembly{}); ; {
			i, whole, err := parts.next(in)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			f := i.frame
			if whole {
				c := channel{job: f.Job, number: f.Channel}
				came[c] = append(came[c], f)
			}
		}

		if !reflect.DeepEqual(came, queued) {
			t.Fatalf("seed %d: the received frames differ from the queued ones", seed)
		}
	}
}

// sendAll sends up to most packets.
func sendAll(t *testing.T, q *sendQueue, to io.Writer, most int) {
	for p := (packet{}); most > 0; most-- {
		q.fill(&p)
		if p.size == 0 {
			return
		}
		if n, err := p.parts.WriteTo(to); err != nil || n != int64(p.size) {
			t.Fatalf("wrote %d bytes of %d: %v", n, p.size, err)
		}
		p = packet{}
	}
}

// TestSendQueueIsFair queues frames of different sizes in several channels, more than are sent. All channels must
// have sent the same number of bytes.
func TestSendQueueIsFair(t *testing.T) {
	var q sendQueue
	sizes := []int{100, 10 << 10, 64 << 10, 100 << 10, 10 << 20}
	for c, size := range sizes {
		for range 10<<20/size + 1 {
			q.push(channel{number: uint32(c)}, item{kind: frameKind, frame: wire.Frame{Body: make([]byte, size)}})
		}
	}
	sent, p := map[uint32]int{}, packet{}
	for total := 0; total < 20<<20; p.reset() {
		q.fill(&p)
		total += p.size
		for i := 0; i < len(p.parts); i += 2 {
			sent[binary.LittleEndian.Uint32(p.parts[i][4:])] += len(p.parts[i]) + len(p.parts[i+1])
		}
	}
	for c := range sizes {
		if n := sent[uint32(c+1)]; n < 4<<20-2*maxPart || n > 4<<20+2*maxPart {
			t.Errorf("frames of %d bytes: sent %d bytes, want about 4 MiB", sizes[c], n)
		}
	}
}

// TestNoCopies checks that sending a frame does not copy its body, that a frame with one part is read directly into
// the memory for the receiver, and that neither allocates.
func TestNoCopies(t *testing.T) {
	var q sendQueue
	var p packet
	frame := wire.Frame{Kind: wire.Batch, Body: make([]byte, 64<<10)}
	send := func() {
		q.push(channel{}, item{kind: frameKind, frame: frame})
		p.reset()
		q.fill(&p)
		if len(p.parts) != 2 || &p.parts[1][0] != &frame.Body[0] {
			t.Fatal("the body was copied")
		}
	}

	send()
	encoded := bytes.Join(p.parts, nil)
	if n := testing.AllocsPerRun(100, send); n > 1 {
		t.Errorf("%v allocations to send a frame, want at most the queue", n)
	}

	source := bytes.NewReader(nil)
	in, parts := bufio.NewReaderSize(source, bufferSize), assembly{}
	if n := testing.AllocsPerRun(100, func() {
		source.Reset(encoded)
		i, whole, err := parts.next(in)
		if err != nil || !whole || len(i.frame.Body) != len(frame.Body) {
			t.Fatalf("got %d bytes, %v, %v", len(i.frame.Body), whole, err)
		}
		wire.Release(i.frame.Body)
	}); n > 1 {
		t.Errorf("%v allocations to read a frame, want at most that of the pool", n)
	}
}

// FuzzParts reads random bytes. The reader must not panic and must not keep more memory than it has read.
func FuzzParts(f *testing.F) {
	for _, size := range []int{0, 100, 3 * maxPart} {
		var q sendQueue
		var p packet
		p.addSignal(pingKind, 1)
		q.push(credits, item{kind: creditsKind, frame: wire.Frame{Body: make([]byte, size)}})
		q.push(messages, item{kind: messageKind, frame: wire.Frame{Body: make([]byte, size)}})
		q.push(channel{1, 2, 3}, item{kind: frameKind, frame: wire.Frame{Kind: wire.Batch, Body: make([]byte, size)}})
		q.fill(&p)
		f.Add(bytes.Join(p.parts, nil))
	}
	f.Add([]byte{byte(messageKind), 1, 0, 0, 0, 0, 0, 0, 255, 255, 255, 255})

	f.Fuzz(func(t *testing.T, b []byte) {
		in, parts, items := bufio.NewReader(bytes.NewReader(b)), assembly{}, 0
		for {
			i, whole, err := parts.next(in)
			if err != nil {
				break
			}
			if whole {
				items += len(i.frame.Body)
			}
		}
		for _, u := range parts {
			items += len(u.frame.Body)
		}
		if items > len(b) {
			t.Errorf("read %d bytes and kept %d", len(b), items)
		}
	})
}

// FuzzHello reads random bytes as a hello. An accepted hello must be equal after it was written and read again.
func FuzzHello(f *testing.F) {
	for _, h := range []*linkv1.Hello{
		{}, {LowestVersion: 1, HighestVersion: 1, Cluster: "c", From: "a", To: "b", Build: "1", Pair: 3, Data: true},
		{Refusal: refusal(ErrVersion)},
	} {
		var b bytes.Buffer
		if err := writeHello(&b, h); err != nil {
			f.Fatal(err)
		}
		f.Add(b.Bytes())
	}

	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := readHello(bytes.NewReader(b))
		if err != nil {
			if !errors.Is(err, ErrHello) {
				t.Errorf("got %v, want ErrHello", err)
			}
			return
		}

		var again bytes.Buffer
		if err := writeHello(&again, h); err != nil {
			t.Skip("not in the shortest form")
		}
		if h2, err := readHello(&again); err != nil || !proto.Equal(h, h2) {
			t.Errorf("got %v, %v, want %v", h2, err, h)
		}
	})
}
