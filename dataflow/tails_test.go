package dataflow_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/test/kit/long"
)

// TestListsDoNotShareTails compares lists with slices, while they grow and are cleared in random order. A record that
// ends in "!" clears its list and fills it again during an iteration, which must still yield the old elements.
func TestListsDoNotShareTails(t *testing.T) {
	long.Gate(t)
	const refilled = 20
	r, lists := rand.New(rand.NewPCG(1, 2)), map[string][]string{}
	var in, want []string
	for i := range long.Cases(800, 800, 2000) {
		key := string(rune('a' + r.IntN(5)))
		switch n, v := r.IntN(40), fmt.Sprint(key, i); {
		case n == 0 && len(lists[key]) > 0 && len(lists[key]) <= 32: // Clear ends the iteration of a longer list
			in, want = append(in, v+"!"), append(want, fmt.Sprint(lists[key]))
			lists[key] = slices.Repeat([]string{v + "!"}, refilled)
		case n == 1:
			in, want = append(in, v+"-"), append(want, fmt.Sprint(lists[key]))
			lists[key] = nil
		default:
			in, lists[key] = append(in, v), append(lists[key], v)
		}
	}

	play(t, with(step{record: func(s *step, c *dataflow.Context[string, string], v string) (err error) {
		last := v[len(v)-1]
		if last != '!' && last != '-' {
			return s.list.Append(c, v)
		}
		var all []string
		for i, old := range s.list.All(c) {
			all = append(all, old)
			if i == 0 && last == '!' {
				if err = s.list.Clear(c); err == nil {
					err = s.list.Append(c, slices.Repeat([]string{v}, refilled)...)
				}
			}
		}
		c.Emit(fmt.Sprint(all))
		if last == '-' {
			return s.list.Clear(c)
		}
		return err
	}}), script().At(1, in[:len(in)/2]...).At(2, in[len(in)/2:]...), want...)
}
