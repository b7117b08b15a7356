package kafka

import (
	"encoding/binary"
	"io"
	"net"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/flyball-stream/flyball/test/kit/proxy"
)

// A refusal is a way in which a hosted service refuses a request: one of the constants, or an error code.
type refusal int16

const (
	byAbsence refusal = -2 - iota // from the API versions
	byClosing
	bySilence
	byEmptiness // an answer without an error or content
)

func (r refusal) String() string {
	if r <= byAbsence {
		return []string{"absent", "closed", "silent", "empty"}[byAbsence-r]
	}
	return kerr.TypedErrorForCode(int16(r)).Message
}

func byCode(e *kerr.Error) refusal { return refusal(e.Code) }

// listings are the requests that came with Kafka 3.0.
var listings = []kmsg.Key{kmsg.ListTransactions, kmsg.DescribeTransactions, kmsg.DescribeProducers}

// An imitation of a hosted service is a proxy before a real broker.
type imitation struct {
	how     refusal
	keys    []kmsg.Key
	isOff   atomic.Bool // it refuses nothing
	refused atomic.Int64
}

// hosted returns a cluster whose broker refuses some requests.
func hosted(t *testing.T, c Cluster, how refusal, keys ...kmsg.Key) (Cluster, *imitation) {
	t.Helper()
	s := &imitation{how: how, keys: keys}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var running sync.WaitGroup
	broker := c.Brokers[0]
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			running.Go(func() { s.serve(client, broker) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		running.Wait()
	})
	front := proxy.Kafka(t, broker) // it replaces the broker's address, and ends the connections
	front.SetServer(l.Addr().String())
	c.Brokers = []string{front.Address}
	return c, s
}

func (s *imitation) refuses(key int16) bool {
	return !s.isOff.Load() && slices.Contains(s.keys, kmsg.Key(key))
}

func (s *imitation) serve(client net.Conn, address string) {
	defer client.Close()
	broker, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer broker.Close()
	for request := readFrame(client); request != nil; request = readFrame(client) {
		key, version := int16(binary.BigEndian.Uint16(request)), int16(binary.BigEndian.Uint16(request[2:]))
		if s.refuses(key) {
			s.refused.Add(1)
			switch s.how {
			case bySilence:
				_, _ = io.Copy(io.Discard, client)
				return
			case byAbsence, byClosing:
				return
			}
		}
		writeFrame(broker, request)
		answer := readFrame(broker)
		if answer == nil {
			return
		}
		writeFrame(client, s.alter(key, version, answer))
	}
}

func (s *imitation) alter(key, version int16, answer []byte) []byte {
	r, head := kmsg.ResponseForKey(key), 4
	r.SetVersion(version)
	versions, isVersions := r.(*kmsg.ApiVersionsResponse)
	if r.IsFlexible() && !isVersions {
		head++
	}
	switch {
	case isVersions && s.how == byAbsence && r.ReadFrom(answer[head:]) == nil && versions.ErrorCode == 0:
		s.refused.Add(1)
		versions.ApiKeys = slices.DeleteFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
			return s.refuses(k.ApiKey)
		})
	case !s.refuses(key):
		return answer
	case s.how != byEmptiness && r.ReadFrom(answer[head:]) == nil:
		setErrorCodes(reflect.ValueOf(r).Elem(), int16(s.how))
	}
	return r.AppendTo(slices.Clone(answer[:head]))
}

// setErrorCodes sets the outermost error codes of a response, and removes the lists beside them.
func setErrorCodes(v reflect.Value, code int16) {
	if v.Kind() != reflect.Struct {
		return
	}
	own := v.FieldByName("ErrorCode")
	if own.IsValid() {
		own.SetInt(int64(code))
	}
	for _, field := range v.Fields() {
		if field.Kind() != reflect.Slice {
			continue
		}
		if own.IsValid() {
			field.SetZero()
		}
		for i := range field.Len() {
			setErrorCodes(field.Index(i), code)
		}
	}
}

// readFrame returns the next message, or nil at the end of the connection.
func readFrame(c net.Conn) []byte {
	var n uint32
	if binary.Read(c, binary.BigEndian, &n) != nil {
		return nil
	}
	b := make([]byte, n)
	if _, err := io.ReadFull(c, b); err != nil {
		return nil
	}
	return b
}

func writeFrame(c net.Conn, b []byte) {
	_, _ = c.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(b))), b...)) // the next read fails, too
}
