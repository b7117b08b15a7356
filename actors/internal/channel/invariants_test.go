//go:build invariants

package channel

import (
	"strings"
	"testing"

	"github.com/flyball-stream/flyball/dataflow/invariants"
	"github.com/flyball-stream/flyball/governor"
	"github.com/flyball-stream/flyball/governor/credit"
)

func TestWrongCredit(t *testing.T) {
	for _, c := range []struct {
		want string
		f    func(*Out, *In)
	}{
		{"was reserved", func(o *Out, _ *In) { _ = o.SendBatch(nil, 11, 0, Mark{}) }},
		{"is released", func(_ *Out, i *In) { i.ReleaseCredit(11) }},
		{"is released", func(_ *Out, i *In) { i.ReleaseCredit(-1) }},
		{"is released", func(_ *Out, i *In) { i.ReleaseCredit(5); i.ReleaseCredit(5) }},
		{"but 2 granted", func(o *Out, i *In) {
			o.Sent.store(credit.Count{Batches: 3, Bytes: 30})
			i.ReleaseCredit(10)
		}},
	} {
		out, in := granted(governor.Window{Batches: 2, Bytes: 100})
		out.ReserveCredit(10)
		if got := invariants.Catch(func() { c.f(out, in) }); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want a violation with %q", got, c.want)
		}
	}
}
