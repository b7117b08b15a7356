//go:build system

package inspect

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/flyball-stream/flyball/dataflow/codec"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/peek"
)

func TestErrorsMaskSecrets(t *testing.T) {
	p := payment{N: 1, Card: "4111"}
	for _, record := range []any{p, &p, []payment{p}, struct{ Key any }{p}} {
		if got := operator.Describe(record); strings.Contains(got, "4111") || !strings.Contains(got, `"N":1`) {
			t.Errorf("%T is described as %s", record, got)
		}
	}
	if got := operator.Describe(struct{ Key any }{event{1, "a"}}); got != "{Key:{N:1 Tag:a}}" {
		t.Errorf("a record without secrets is described as %s", got)
	}
}

func TestProtobufMessageShowsItsFields(t *testing.T) {
	if got := peek.Value(&timestamppb.Timestamp{Seconds: 5}); got.JSON != `{"Seconds":5,"Nanos":0}` || got.IsCut {
		t.Errorf("got %+v", got)
	}
}

// checkReads checks that a stored value is read as one of another type, also as a key.
func checkReads[Stored any, Now comparable](t *testing.T, stored Stored, want Now) {
	t.Helper()
	was, err := codec.For[Stored]()
	must(t, err)
	now, err := codec.For[Now]()
	must(t, err)
	data, err := was.Append(nil, &stored)
	must(t, err)
	reader, err := codec.Reader[Now](was.Schema())
	must(t, err)
	var got Now
	if _, err := reader.Decode(data, &got); err != nil || got != want || was.Schema().Difference(now.Schema()) != "" {
		t.Errorf("%+v is read as %+v, %v: %s", stored, got, err, was.Schema().Difference(now.Schema()))
	}
}

func TestSecretTagKeepsState(t *testing.T) {
	type plain struct{ Card, PIN string }
	type masked struct {
		Card string `flyball:"secret"`
		Code string `flyball:"PIN,secret"`
	}
	checkReads(t, plain{"a", "b"}, masked{"a", "b"})
	checkReads(t, masked{"a", "b"}, plain{"a", "b"})

	// In the first releases the tag was the stored name.
	checkReads(t, struct{ secret, PIN string }{"a", "b"}, masked{"a", "b"})
}
