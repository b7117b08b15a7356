package stores

import (
	"reflect"
	"testing"

	"github.com/flyball-stream/flyball/actors/snapshot"
)

// TestCopiedSavepointIsFetched lets a node lead whose manifest of a savepoint has the right directory, and segments
// that have been replaced since. With that manifest, all nodes would free the new segments.
func TestCopiedSavepointIsFetched(t *testing.T) {
	inWorld(t, "a b", func(w *world) {
		ctx, b := w.t.Context(), w.peer("b")
		s, _ := w.peer("a").open()
		id := w.save(s, "before")
		w.commit(running, 1, id, "a")
		w.must(b.FetchManifests(ctx, jobName))

		want, err := s.Load(id)
		w.must(err)
		w.must(s.Fetch(ctx, s.Generation(), want, []string{s.ID()}, func(r snapshot.Ref) ([]byte, error) {
			return s.Read(r, nil)
		}))
		w.commit(running, 1, w.save(s, ""), "a")
		w.must(b.FetchManifests(ctx, jobName))

		_, got, err := snapshot.ReadManifests(b.Dir(jobName, identity))
		w.must(err)
		if !reflect.DeepEqual(got[0].Tasks, want.Tasks) {
			w.t.Errorf("got %+v, want %+v", got[0].Tasks, want.Tasks)
		}
	})
}
