//go:build linux

package nats

import (
	"context"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestFilteredMirror(t *testing.T) {
	for _, name := range []string{"filter", "transform"} {
		t.Run(name, func(t *testing.T) {
			f := shared(t).plain()
			source := &jetstream.StreamSource{Name: f.name, FilterSubject: f.name + ".eu"}
			if name == "transform" {
				source.SubjectTransforms = []jetstream.SubjectTransformConfig{
					{Source: source.FilterSubject, Destination: "eu"},
				}
				source.FilterSubject = ""
			}
			config := jetstream.StreamConfig{Name: f.name + "M", Mirror: source, MaxAge: time.Hour, MaxMsgs: 100}
			_, err := f.js.CreateStream(t.Context(), config)
			must(t, err)
			t.Cleanup(func() { must(t, f.js.DeleteStream(context.Background(), config.Name)) })
			b := newBench(t).read(f.server.Stream(config.Name))
			b.until(func() (bool, any) {
				mirror, err := f.js.Stream(t.Context(), config.Name)
				return err == nil && mirror.CachedInfo().State.Consumers > 0, err
			})
			for n := 1; n <= 3; n++ {
				f.publish("us", 0, 0)
				f.publish("eu", n, n)
				b.wantOutput(span(1, n))
			}
			b.wantCount("removed", 0)
		})
	}
}

func TestReplacedBesideOtherLimits(t *testing.T) {
	for name, c := range map[string]struct {
		config jetstream.StreamConfig
		isLoss bool
	}{
		"not reached": {config: jetstream.StreamConfig{MaxAge: time.Hour, MaxMsgs: 100, MaxBytes: 16 << 20}},
		"messages":    {config: jetstream.StreamConfig{MaxMsgs: 1}, isLoss: true},
		"bytes":       {config: jetstream.StreamConfig{MaxBytes: 60}, isLoss: true},
	} {
		t.Run(name, func(t *testing.T) {
			c.config.MaxMsgsPerSubject = 1
			f := shared(t).create(c.config)
			f.publish("a", 1, 1)
			b := newBench(t).read(f.in())
			b.wantOutput(span(1, 1))
			b.stopCleanly()
			f.publish("a", 2, 4)
			f.publish("b", 5, 5)
			b.read(f.in())
			if c.isLoss {
				wantText(t, b.end(), "removed sequences 2 to 4")
				return
			}
			b.wantOutput([]int{1, 4, 5})
			b.wantCount("replaced", 2)
		})
	}
}

func TestAgeCanHaveBeenReached(t *testing.T) {
	now := time.Now()
	r := retention{replaces: true, maxAge: time.Hour, now: now, created: now.Add(-2 * time.Hour)}
	if r.explains(1, time.Time{}) || r.explains(1, now.Add(-time.Hour)) || !r.explains(1, now.Add(-time.Minute)) {
		t.Error("only messages younger than max_age cannot have expired")
	}
}

func TestNoticesOfRemoval(t *testing.T) {
	f := shared(t).create(jetstream.StreamConfig{AllowMsgTTL: true, SubjectDeleteMarkerTTL: time.Hour})
	for _, header := range []nats.Header{
		{"KV-Operation": {"DEL"}}, {"KV-Operation": {"PURGE"}}, {jetstream.MarkerReasonHeader: {"MaxAge"}},
	} {
		_, err := f.js.PublishMsg(t.Context(), &nats.Msg{Subject: f.name + ".a", Header: header})
		must(t, err)
	}
	f.publish("a", 1, 1)
	b := newBench(t).read(f.in())
	b.wantOutput(span(1, 1))
	b.wantCount("removals", 3)

	_, err := f.stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "flow"})
	must(t, err)
	c := subscribe(t, f.server.Consumer(f.name, "flow"))
	for i, d := range receive(t, c, 4) {
		if d.IsRemoval != (i < 3) {
			t.Errorf("delivery %d is %+v", i, d)
		}
	}
}
