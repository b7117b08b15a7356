package memory

import "sync/atomic"

// A budget divides the memory for keyed state among the backends of a host.
//
// While the backends together are below a target, each may grow. Above it, those with more than an equal share evict,
// and the others may go on growing. But a backend evicts only when its task works, and that may wait for credit or
// restore another step. So none grows once the sum has reached a ceiling, except up to a small part of its share.
type budget struct {
	target, ceiling int64
	total           atomic.Int64 // bytes of all accounts, and reserved ones
	reserved        atomic.Int64
	accounts        atomic.Int64
	extra           atomic.Int64 // see setIndex
	unused          atomic.Int64 // see steer
}

// newBudget returns a budget that keeps the backends below a limit in bytes. The rest of the limit is for the errors of
// their estimates, and for the blocks of checkpoints.
func newBudget(limit int64) *budget {
	return &budget{target: limit - limit/7, ceiling: limit - limit/14}
}

// limitFor returns the limit of a budget whose backends evict down to some bytes.
func limitFor(target int64) int64 { return target + target/6 }

// reserve sets the bytes of the limit that are not for backends.
func (b *budget) reserve(bytes int64) { b.total.Add(bytes - b.reserved.Swap(bytes)) }

// setIndex sets the bytes that the indexes of all backends take.
func (b *budget) setIndex(bytes int64) { b.extra.Store(extraFor(bytes)) }

// extraFor returns the bytes by which the limit of state is higher for the bytes of its indexes. The limit leaves room
// for the garbage collector in proportion to its work, and it has none with an index.
func extraFor(index int64) int64 { return index / 4 }

// steer lets s decide how much of the budget the backends use, and reports whether that has fallen. Pinned are the
// bytes that they cannot evict, with the reserved ones. It takes r.Entries from the accounts, which are more recent
// than the stats of tasks. One goroutine at a time may call it.
func (b *budget) steer(s *steering, r reading, pinned int64) (hasFallen bool) {
	r.Entries = max(0, b.total.Load()-pinned)
	all := max(1, b.target+b.extra.Load()-pinned)
	unused := all - s.step(r, all)
	return unused > b.unused.Swap(unused)
}

// shift returns the bytes by which target and ceiling are higher at the moment.
func (b *budget) shift() int64 { return b.extra.Load() - b.unused.Load() }

// open returns the account of a new backend.
func (b *budget) open() *Account {
	b.accounts.Add(1)
	return &Account{budget: b}
}

// An Account is the part of the memory for state that one backend has. One goroutine at a time may use it.
type Account struct {
	budget *budget
	has    int64
}

// Limit records the bytes that the backend takes, and returns those that it may take. It is a [state.Config.Limit].
func (a *Account) Limit(has int64) int64 {
	b := a.budget
	others := b.total.Add(has-a.has) - has - b.shift()
	a.has = has
	share := a.share()
	return max(b.target-others, min(share, b.ceiling-others), share/8, 1)
}

// share returns the bytes that each backend has if all have the same.
func (a *Account) share() int64 {
	b := a.budget
	return (b.target + b.shift() - b.reserved.Load()) / max(1, b.accounts.Load())
}

// Close gives the account's memory to the others.
func (a *Account) Close() {
	a.budget.total.Add(-a.has)
	a.budget.accounts.Add(-1)
	a.has = 0
}
