package commits

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/flyball-stream/flyball/actors/host"
	"github.com/flyball-stream/flyball/actors/message"
	"github.com/flyball-stream/flyball/actors/snapshot"
	"github.com/flyball-stream/flyball/dataflow/failpoint"
)

// ErrMissing says that the hosts lack a log that a recovery needs.
var ErrMissing = errors.New("start the nodes that have it")

var (
	fromReplicaPoint = failpoint.New("commits.log-from-replica")
	partialPoint     = failpoint.New("commits.partial-record")
)

// A Recovery folds the logs that follow a checkpoint.
type Recovery struct {
	Ask        AskFunc
	Hosts      []string
	Generation snapshot.Generation // of the attempt that recovers
	Base       *snapshot.Manifest
	// Replicated has a host with a replica for each store that has segments of the base, and that no host owns.
	Replicated map[string]string
	Log        *slog.Logger

	copies   []logCopy // at most one for each store
	failures []string  // of the other copies
}

// A logCopy is a sealed log on a host.
type logCopy struct {
	host, store string
	snapshot.LogEnd
}

// Fold returns the checkpoint of the last commit, or nil if none has begun. Its segments are durable in the hosts' own
// stores. The caller saves the manifest on all hosts, and has it confirmed.
func (r *Recovery) Fold(ctx context.Context) (_ *snapshot.Manifest, err error) {
	defer func() {
		if errors.Is(err, ErrMissing) {
			err = fmt.Errorf("%w. If it is lost, cancel the job and submit it with its usual flags and -from %d "+
				"-allow-repeats, which repeats output", err, r.Base.ID)
		}
		if err != nil {
			err = fmt.Errorf("recover the commits after checkpoint %d: %w", r.Base.ID, err)
		}
	}()
	if err := r.seal(ctx); err != nil {
		return nil, err
	}
	if len(r.copies) == 0 {
		return nil, r.missing(r.Base.Log.Stores...)
	}
	upto, err := lastCommon(r.copies)
	if err != nil {
		return nil, err
	}
	r.warnOfDoubt(upto)
	if upto == r.Base.ID {
		return nil, nil
	}

	fold, err := r.foldCopies(ctx, upto)
	if err != nil {
		return nil, err
	}
	for _, store := range fold.Commit.Stores {
		if !r.hasCopy(store) {
			return nil, r.missing(store)
		}
	}
	return r.checkpointOf(ctx, fold, upto)
}

// FoldUpTo is Fold for a commit in a log that has been cut, and is kept for a return. Only the hosts' own copies count,
// because a new replica does not get such logs.
func (r *Recovery) FoldUpTo(ctx context.Context, commit uint64) (*snapshot.Manifest, error) {
	answers, err := r.Ask(ctx, r.Hosts, func(string) any { return message.SealLog{Generation: r.Generation} })
	for i, name := range r.Hosts {
		s, err := host.As[message.Sealed](answers[i], err)
		if err != nil {
			return nil, err
		}
		r.add(name, s)
	}
	for _, store := range r.Base.Log.Stores {
		if !r.hasCopy(store) {
			return nil, fmt.Errorf("no host has the state directory %s, with its log", store)
		}
	}
	fold, err := r.foldCopies(ctx, commit)
	if err != nil {
		return nil, err
	}
	if fold.ID != commit {
		return nil, fmt.Errorf("load checkpoint %d: %w", commit, snapshot.ErrNotFound)
	}
	return r.checkpointOf(ctx, fold, commit)
}

func (r *Recovery) checkpointOf(ctx context.Context, fold snapshot.Fold, upto uint64) (*snapshot.Manifest, error) {
	m, err := r.Base.Folded(r.Generation, fold, upto)
	if err != nil {
		return nil, err
	}
	return m, r.adoptSegments(ctx, m)
}

func (r *Recovery) hasCopy(store string) bool {
	return slices.ContainsFunc(r.copies, func(c logCopy) bool { return c.store == store })
}

func (r *Recovery) missing(stores ...string) error {
	text := "no host has an intact log of the state directory " + strings.Join(stores, " or ")
	return fmt.Errorf("%s; %w", strings.Join(append([]string{text}, r.failures...), "; "), ErrMissing)
}

// seal seals the hosts' own logs, and a replica of each other one.
func (r *Recovery) seal(ctx context.Context) error {
	request := message.SealLog{Generation: r.Generation, Base: r.Base.LogBase(), Stores: r.Base.Log.Stores}
	answers, err := r.Ask(ctx, r.Hosts, func(string) any { return request })
	if err != nil {
		return err
	}
	isOwned, keepers := map[string]bool{}, map[string][]string{}
	for i, name := range r.Hosts {
		s, err := host.As[message.Sealed](answers[i], nil)
		if err != nil {
			return err
		}
		r.add(name, s)
		isOwned[s.Store] = true
		for _, store := range s.Replicas {
			keepers[store] = append(keepers[store], name)
		}
	}

	for _, request.Replica = range request.Stores {
		for _, name := range keepers[request.Replica] {
			if isOwned[request.Replica] || r.hasCopy(request.Replica) { // an owner repairs its log itself
				break
			}
			fromReplicaPoint.Hit()
			s, err := askOne[message.Sealed](ctx, r, name, request)
			if err != nil {
				return err
			}
			r.add(name, s)
		}
	}
	return nil
}

func askOne[T any](ctx context.Context, r *Recovery, name string, request any) (T, error) {
	answers, err := r.Ask(ctx, []string{name}, func(string) any { return request })
	return host.As[T](answers[0], err)
}

// add records the answer of a host.
func (r *Recovery) add(name string, s message.Sealed) {
	switch {
	case !slices.Contains(r.Base.Log.Stores, s.Store):
	case s.Failure != "":
		r.failures = append(r.failures, fmt.Sprintf("host %q: %s", name, s.Failure))
	default:
		r.copies = append(r.copies, logCopy{name, s.Store, s.End})
	}
}

// lastCommon returns the number of the last record that all copies have. A record is begun only when all have the one
// before, so a copy that lacks two has lost its end.
func lastCommon(copies []logCopy) (uint64, error) {
	shortest := slices.MinFunc(copies, func(a, b logCopy) int { return cmp.Compare(a.Last, b.Last) })
	for _, c := range copies {
		if c.Previous > shortest.Last {
			return 0, fmt.Errorf("the log of the state directory %s on host %q lacks commit %d, as if it came from a "+
				"backup; move that directory away, and %w", shortest.store, shortest.host, c.Previous, ErrMissing)
		}
		if c.Last > shortest.Last {
			partialPoint.Hit()
		}
	}
	return shortest.Last, nil
}

// warnOfDoubt warns if the record after the last common one may have been published. One copy that has never had that
// record proves that it was not.
func (r *Recovery) warnOfDoubt(upto uint64) {
	shortest := slices.DeleteFunc(slices.Clone(r.copies), func(c logCopy) bool { return c.Last > upto })
	if !slices.ContainsFunc(shortest, func(c logCopy) bool { return !c.IsGarbled }) {
		snapshot.WarnOfGarbledEnd(r.Log, fmt.Sprintf("host %q", shortest[0].host), shortest[0].LogEnd)
	}
}

// foldCopies lets the hosts fold their copies.
func (r *Recovery) foldCopies(ctx context.Context, upto uint64) (sum snapshot.Fold, _ error) {
	answers, errs := make([]message.Folded, len(r.copies)), make([]error, len(r.copies))
	var folding sync.WaitGroup
	for i, c := range r.copies {
		folding.Go(func() {
			answers[i], errs[i] = askOne[message.Folded](ctx, r, c.host, message.FoldLog{
				Generation: r.Generation, Base: r.Base.LogBase(), Store: c.store, Upto: upto,
			})
		})
	}
	folding.Wait()
	for _, a := range answers {
		sum.Add(a.Fold)
	}
	return sum, cmp.Or(errs...)
}

// adoptSegments replaces the segments of m that only replicas have by copies. A replica will never list the new
// checkpoint, and so would count as outdated.
func (r *Recovery) adoptSegments(ctx context.Context, m *snapshot.Manifest) error {
	refs := map[string][]*snapshot.Ref{}
	for ref := range m.Refs() {
		if name, ok := r.Replicated[ref.Store]; ok {
			refs[name] = append(refs[name], ref)
		}
	}
	names := slices.Sorted(maps.Keys(refs))
	answers, err := r.Ask(ctx, names, func(name string) any {
		request := message.AdoptSegments{Generation: r.Generation}
		for _, ref := range refs[name] {
			request.Refs = append(request.Refs, *ref)
		}
		return request
	})
	for i, name := range names {
		copies, err := host.As[message.AdoptSegments](answers[i], err)
		if err != nil {
			return err
		}
		for j, ref := range copies.Refs {
			*refs[name][j] = ref
		}
	}
	return nil
}
