package nats

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A Stream is a stream of JetStream, or some of its subjects.
type Stream struct {
	server   Server
	name     string
	filters  []string
	isBucket bool
}

// Stream returns a stream for [Read]. With subjects, which may have wildcards, only their messages are read.
func (s Server) Stream(name string, subjects ...string) Stream {
	return Stream{server: s, name: name, filters: slices.Compact(slices.Sorted(slices.Values(subjects)))}
}

// String names the stream and its server.
func (s Stream) String() string { return s.title() + " at " + s.server.address() }

func (s Stream) title() string {
	if s.isBucket {
		return "the bucket " + s.name[len(bucketPrefix):]
	}
	return "the stream " + s.name
}

func (s Stream) validate() error {
	err := checkName("stream", s.name)
	for _, filter := range s.filters {
		err = cmp.Or(err, checkFilter(filter))
	}
	return err
}

// lookUp returns the client's handle of the stream, with its present state.
func (s Stream) lookUp(ctx context.Context, c *conn) (jetstream.Stream, error) {
	handle, err := ask(ctx, c, func(ctx context.Context) (jetstream.Stream, error) { return c.js.Stream(ctx, s.name) })
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return nil, operator.Permanent(fmt.Errorf("%s does not exist; create it, or check its name, the account and "+
			"the domain", s.title()))
	}
	if err != nil {
		return nil, err
	}
	if info := handle.CachedInfo(); info.Config.Replicas > 1 && info.Cluster != nil && info.Cluster.Leader == "" {
		return nil, errors.New("the stream has no leader; start a majority of its servers") // a replica may be behind
	}
	return handle, nil
}

// checkConfig returns an error if the stream cannot be read by sequence.
func (s Stream) checkConfig(c *jetstream.StreamConfig) error {
	switch {
	case c.Retention != jetstream.LimitsPolicy:
		return operator.Permanent(fmt.Errorf("%s has the retention %v, which removes messages when they are consumed; "+
			"create a durable pull consumer, and %s", s.title(), c.Retention,
			remedy.Say("pass Server.Consumer to queue.Read")))
	case s.isBucket && c.MaxAge > 0 && c.SubjectDeleteMarkerTTL == 0:
		return s.errSilentExpiry("its TTL")
	}
	return nil
}

// errSilentExpiry returns the error for a bucket whose keys have some TTL, but leave no markers.
func (s Stream) errSilentExpiry(ttl string) error {
	return operator.Permanent(fmt.Errorf("%s lets keys expire without telling its readers; remove %s, or "+
		"from NATS 2.11 give it a TTL for limit markers", s.title(), ttl))
}

// warnOfConfig reports filters that match nothing, and memory storage.
func (s Stream) warnOfConfig(site operator.Site, c *jetstream.StreamConfig) {
	for _, warning := range storageWarnings(c) {
		site.Trouble(warning.What, warning.Remedy)
	}
	if len(c.Subjects) == 0 || len(c.Sources) > 0 || c.SubjectTransform != nil {
		return // it may have any subject
	}
	for _, filter := range s.filters {
		if !slices.ContainsFunc(c.Subjects, func(subject string) bool { return overlap(filter, subject) }) {
			site.Trouble(fmt.Sprintf("%s takes no messages with the subject %q", s.title(), filter),
				fmt.Sprintf("correct the subject; the stream has %q", c.Subjects))
		}
	}
}

// storageWarnings describes the settings by which a stream loses messages that it has confirmed.
func storageWarnings(c *jetstream.StreamConfig) []operator.Trouble {
	switch {
	case c.Storage == jetstream.MemoryStorage:
		return []operator.Trouble{{
			What:   fmt.Sprintf("the stream %s is in memory, and loses its messages when its servers stop", c.Name),
			Remedy: "use a stream with file storage",
		}}
	case c.PersistMode == jetstream.AsyncPersistMode:
		return []operator.Trouble{{
			What:   fmt.Sprintf("the stream %s confirms unwritten messages, and loses them in a crash", c.Name),
			Remedy: "use a stream with the default persist mode",
		}}
	}
	return nil
}

// firstOf returns the lowest sequence that a stream has or will have.
func firstOf(info *jetstream.StreamInfo) uint64 {
	if info.State.Msgs == 0 {
		return info.State.LastSeq + 1
	}
	return info.State.FirstSeq
}

// checkPosition returns an error if the stream is not the one in which a position was reached, or has lost its end.
func (s Stream) checkPosition(ctx context.Context, c *conn, handle jetstream.Stream, at position) error {
	info := handle.CachedInfo()
	if info.Created.UnixNano() != at.created {
		// Servers give a stream another time of creation when it is restored, and older ones also after an update
		// between two restarts. The latest message that was read proves that it is the same.
		m, err := ask(ctx, c, func(ctx context.Context) (*jetstream.RawStreamMsg, error) {
			if at.last == 0 {
				return nil, jetstream.ErrMsgNotFound
			}
			return handle.GetMsg(ctx, at.last)
		})
		if err != nil && !errors.Is(err, jetstream.ErrMsgNotFound) {
			return err
		}
		if err != nil || m.Time.UnixNano() != at.lastTime {
			return operator.Permanent(fmt.Errorf("%s was deleted and made again since the flow read it; to read the "+
				"new one, %s", s.title(), remedy.Say(remedy.StartAnew)))
		}
	}
	if at.next > info.State.LastSeq+1 {
		return s.errLostEnd(fmt.Sprintf("ends at sequence %d, but the flow has read it up to %d",
			info.State.LastSeq, at.next-1))
	}
	return nil
}

func (s Stream) errLostEnd(finding string) error {
	return operator.Permanent(fmt.Errorf("%s %s, so the server has lost messages, as after a power cut or a restore; "+
		"set its sync_interval to always, and to read the stream anew, %s",
		s.title(), finding, remedy.Say(remedy.StartAnew)))
}

// errExpired is the error for sequences from first to last that retention has removed.
func (s Stream) errExpired(first, last uint64) error {
	return operator.Permanent(fmt.Errorf("%s; raise the limits, and to go on without these messages, %s",
		s.describeExpired(first, last), remedy.Say("use the option nats.SkipExpired")))
}

func (s Stream) describeExpired(first, last uint64) string {
	doubt := ""
	if len(s.filters) > 0 {
		doubt = ", and they may have had its subjects"
	}
	return fmt.Sprintf("the limits of %s or a purge have removed sequences %d to %d before the flow read them%s",
		s.title(), first, last, doubt)
}
