package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/plan"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/rival"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A source has one split, whose ID is the name of its slot. Its offset is a [position.Position].
type source struct {
	db              Database
	spec            *plan.SourceSpec
	steps           flowSteps
	tables          []*followed
	publication     string // "" for one with the name of the slot, which the source keeps
	isTimed         bool
	isAuto          bool // see AutoReread
	groups          int  // key groups of the flow
	transactionWait time.Duration
	rangeRows       int           // at most in one range of a snapshot
	sweepRows       int64         // that a sweep looks at between two checkpoints
	reviewPeriod    time.Duration // between two comparisons with the catalog

	site     operator.Site
	restored operator.Split           // the slot of the checkpoint, which keeps its name when the step or the state gets another
	newSlot  string                   // the name of the slot if none is restored
	requests atomic.Pointer[requests] // of the reader on this host, or nil
	badRow   atomic.Pointer[error]    // the latest example that a reader has had, or nil

	checkedSlot atomic.Pointer[string] // of the latest check on this host, or nil
}

var _ interface {
	operator.Buffered
	operator.Catcher
	operator.Checker
	operator.Endless
	operator.Forgetter
	operator.Rereader
	operator.Reserver
	operator.Restorer
	operator.Resumer
	operator.SplitDescriber
	operator.Starter
	operator.Verifier
} = (*source)(nil)

func newSource(db Database, steps flowSteps) *source {
	return &source{
		db: db, steps: steps,
		transactionWait: 10 * time.Second, rangeRows: 1_000_000, sweepRows: 250_000, reviewPeriod: time.Minute,
	}
}

func (s *source) Grows() bool      { return true }
func (s *source) Endless() bool    { return true }
func (s *source) Replayable() bool { return true }
func (s *source) CatchesUp() bool  { return true }

// streamBytes is the memory of the queue, which may be twice its size, and of the socket.
const streamBytes = 2*wal.QueueBytes + wal.SocketBuffer

// Buffers counts the stream and a range.
func (s *source) Buffers(subtasks int) (least, most int64) {
	return int64(subtasks) * (streamBytes + minRangeBytes), int64(subtasks) * (streamBytes + maxRangeBytes)
}

// Start checks the server and the tables at the first start, and changes nothing. At later ones the reader waits for a
// server that is unavailable.
func (s *source) Start(ctx context.Context, site operator.Site) error {
	claim := s.claim(site)
	s.site, s.restored, s.newSlot = site, operator.Split{}, claim.Slot()
	if site.Restored == 0 || len(s.tables) == 0 {
		if err := s.Check(ctx, operator.Trial{State: site.State, Step: site.Step, Job: site.Job}); err != nil {
			return err
		}
	}
	return occupy(ctx, s.db, s.steps, site, claim, nil)
}

// Check makes the checks of a reader.
func (s *source) Check(ctx context.Context, t operator.Trial) (err error) {
	if len(s.tables) == 0 {
		return operator.Permanent(errors.New("the feed has no table; add one with postgres.ReadTable or ReadChanges"))
	}
	claim := s.claim(t.Site())
	v := &survey{
		source: s, slot: claim.Slot(), session: newSession(ctx), rereads: t.Rereads, renewal: t.Renewal,
		mayBeBehind: !t.IsOwner && !t.GoesBack, restored: t.Restored, consent: t.Consent,
		hasBucket: t.Bucket != "",
	}
	defer v.session.close()
	var offset []byte
	if len(t.Positions) > 0 {
		v.slot, offset = t.Positions[0].Split.ID, t.Positions[0].Offset
	}
	s.checkedSlot.Store(new(v.slot))
	if v.at, err = s.decode(offset); err != nil {
		return err
	}

	var all []*binding
	if err = v.session.open(s.db.primary(nil)); err == nil {
		err = checkRivals(ctx, v.session.conn, claim, t)
	}
	if err == nil && t.Uses != nil {
		var primary operator.Primary
		primary, err = client.DescribePrimary(ctx, v.session.conn)
		primary.IsSynchronous = v.session.server.AwaitsStandby
		t.Uses(primary)
	}
	if err == nil {
		all, _, err = v.inspect()
	}
	if err == nil {
		err = v.checkUses(all, t)
	}
	if err == nil {
		err = v.checkSuccessors(all, t)
	}
	if err == nil && v.at.System != "" && v.lost == nil {
		err = v.tryStream()
	}
	if err == nil && v.lost != nil && t.Reloads != nil {
		t.Reloads(v.lost.isFuture)
	}
	if err == nil || needsConsent(err) { // the engine completes that remedy
		return err
	}
	if err = fmt.Errorf("read database %s: %w", s.db.address(), err); s.db.awaited(err) != "" {
		return operator.Unavailable(err)
	}
	return markLasting(err)
}

func (s *source) Resumes(positions []operator.Committed) error {
	for _, c := range positions {
		if _, err := position.Decode(c.Offset); err != nil || !rival.SlotName.MatchString(c.Split.ID) {
			return fmt.Errorf("the checkpoint has the position of another kind of source, in %q", c.Split.ID)
		}
	}
	return nil
}

func (s *source) Restored(positions []operator.Committed) {
	if len(positions) > 0 && rival.SlotName.MatchString(positions[0].Split.ID) {
		s.restored = positions[0].Split
	}
}

func (s *source) Splits(context.Context) ([]operator.Split, error) {
	if s.restored.ID != "" {
		return []operator.Split{s.restored}, nil
	}
	return []operator.Split{{ID: s.newSlot, Payload: []byte(s.db.address())}}, nil
}

func (s *source) Open(_ context.Context, split operator.Split, offset []byte) (dataflow.Reader[Event], error) {
	at, err := s.decode(offset)
	if err != nil {
		return nil, err
	}
	return newReader(s, split.ID, at), nil
}

// decode returns a position with the present names of its tables.
func (s *source) decode(offset []byte) (*position.Position, error) {
	at, err := position.Decode(offset)
	if err != nil {
		return nil, operator.Permanent(err)
	}
	for _, t := range s.tables {
		for _, old := range t.aliases {
			if at.Tables[t.step] == nil && at.Tables[old] != nil && !slices.Contains(s.Tables(), old) {
				at.Tables[t.step] = at.Tables[old]
			}
		}
	}
	return at, nil
}

func (s *source) Reserved(split operator.Split) string {
	return fmt.Sprintf("the replication slot %s of %s, which retains WAL until you run: %s", split.ID, split.Payload,
		dropStatement(split.ID))
}

// dropStatement returns the statements that drop a slot whose name matches rival.SlotName, and its publication.
func dropStatement(slot string) string {
	return fmt.Sprintf("SELECT pg_drop_replication_slot('%s'); DROP PUBLICATION IF EXISTS %[1]s", slot)
}

// Forget drops the slots and publications of the state, also those of steps that the flow no longer has.
func (s *source) Forget(ctx context.Context, r operator.Recovery) error {
	var last error // says more than the end of ctx
	err := remote.NewOutage(nil).Retry(ctx, func() error {
		err := s.dropSlots(ctx, r.State)
		if last == nil || ctx.Err() == nil {
			last = err
		}
		return err
	}, s.awaited)
	if origin := string(s.restored.Payload); err != nil && origin != "" && origin != s.db.address() {
		last = fmt.Errorf("%w; the flow has created its slot in %s. %s; otherwise give the URL of that database",
			last, origin, copyRemedy)
	}
	if err != nil {
		return fmt.Errorf("drop the replication slots %s* of %s: %w", rival.SlotStem(r.State), s.db.address(), last)
	}
	return nil
}

func (s *source) dropSlots(ctx context.Context, state string) error {
	conn, err := s.db.primary(nil).DialSession(ctx)
	if err != nil {
		return err
	}
	defer client.HangUp(conn)
	if s.restored.ID != "" {
		found, err := catalog.DropAll(ctx, conn, s.restored.ID)
		if err != nil {
			return err
		}
		if !found && string(s.restored.Payload) != s.db.address() {
			return errors.New("it has none")
		}
	}
	for _, prefix := range rival.SlotPrefixes(state) {
		if _, err := catalog.DropAll(ctx, conn, prefix); err != nil {
			return err
		}
	}
	return nil
}

// awaited is [Database.awaited] that also waits for a slot, and for a table to be made anew.
func (s *source) awaited(err error) string {
	if inUse, ok := errors.AsType[*catalog.InUse](err); ok {
		return inUse.Error()
	}
	if errors.Is(err, errOutdated) {
		return errOutdated.Error()
	}
	if gone, ok := errors.AsType[*goneTable](err); ok {
		return "a table that was dropped: " + gone.Error()
	}
	return s.db.awaited(err)
}
