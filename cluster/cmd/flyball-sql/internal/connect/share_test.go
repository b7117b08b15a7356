package connect

import (
	"errors"
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/sql/connector"
)

func TestShare(t *testing.T) {
	for _, c := range []struct{ options, want, refusal string }{
		{options: "connector=file path=a", want: "connector path"},
		{options: "connector=objects path=a", want: "connector path"},
		{options: "connector=postgres publication=p", want: "connector publication"},
		{options: "group=g connector=Kafka client_id=c", want: "connector client_id"},
		{options: "connector=kafka group=g start=committed", refusal: "another name and start"},
		{options: "connector=nats stream=s", want: "connector stream"},
		{options: "connector=nats bucket=b", want: "connector bucket"},
		{options: "connector=nats consumer=c", refusal: "tap"},
		{options: "connector=mqtt client_id=c topic=a,b", want: "connector topic"},
		{options: "connector=mqtt topic=a,$share/g/b", refusal: "without that prefix"},
		{options: "connector=mqtt topic=$queue/b", refusal: "without that prefix"},
		{options: "connector=redis group=g stream=s", want: "connector stream"},
		{options: "connector=rabbitmq", refusal: "tap"},
		{options: "connector=http", refusal: "tap"},
		{options: "connector=sqlite", refusal: "cannot be read"},
	} {
		o := new(connector.Options)
		for field := range strings.FieldsSeq(c.options) {
			name, value, _ := strings.Cut(field, "=")
			o.List = append(o.List, connector.Option{Name: name, Value: value})
		}
		kept, err := Share("t", o)
		var names []string
		for _, x := range kept {
			names = append(names, x.Name)
		}
		if got := strings.Join(names, " "); got != c.want || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %q, %v; want %q, %s", c.options, got, err, c.want, c.refusal)
		}
	}

	type future struct{ connector.Connector }
	if _, err := share(future{}, new(connector.Table)); !errors.Is(err, errTakesInput) {
		t.Errorf("a connector without the method share: got %v, want a refusal", err)
	}
}
