package postgres

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"strings"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/wal"
	"github.com/flyball-stream/flyball/dataflow/remote"
)

// A source has one split, whose ID is the name of its slot. Its offset is a [position.Position].
type source struct {
	db              Database
	tables          []*followed
	publication     string // "" for one with the name of the slot, which the source keeps
	isTimed         bool
	transactionWait time.Duration
	rangeRows       int           // in one transaction of a snapshot, which keeps the server from removing old rows
	reviewPeriod    time.Duration // between two comparisons with the catalog

	site     operator.Site
	restored operator.Split // the slot of the checkpoint, which keeps its name when the step or the state gets another
}

func newSource(db Database) *source {
	return &source{db: db, transactionWait: 10 * time.Second, rangeRows: 1_000_000, reviewPeriod: time.Minute}
}

func (s *source) Grows() bool      { return true }
func (s *source) Endless() bool    { return true }
func (s *source) Replayable() bool { return true }
func (s *source) CatchesUp() bool  { return true }

// Buffers counts the queue, which may be twice its size, and the socket.
func (s *source) Buffers(subtasks int) (least, most int64) {
	n := int64(subtasks) * (2*wal.QueueBytes + wal.SocketBuffer)
	return n, n
}

// Start checks the server and the tables, and changes nothing. If the server is unavailable and has answered an earlier
// attempt, the reader waits for it.
func (s *source) Start(ctx context.Context, site operator.Site) error {
	s.site, s.restored = site, operator.Split{}
	if len(s.tables) == 0 {
		return operator.Permanent(errors.New("the feed has no table; add one with postgres.ReadTable or ReadChanges"))
	}
	if site.Restored != 0 { // the reader checks the same, and knows what has changed
		return nil
	}
	c := newSession(ctx)
	defer c.close()
	err := c.open(s.db)
	if err == nil {
		err = s.check(c)
	}
	if s.db.awaited(err) != "" {
		return operator.Unavailable(err)
	}
	return markLasting(err)
}

// check returns an error if the tables cannot be published and read.
func (s *source) check(c *session) error {
	all, err := s.bindAll(c.ctx, c.conn, c.server)
	if err = errors.Join(err, admit(all)); err != nil {
		return err
	}
	if s.publication == "" {
		return c.server.CheckOwner(tablesOf(all))
	}
	p, err := catalog.DescribePublication(c.ctx, c.conn, s.publication)
	if err != nil {
		return err
	}
	if !p.Exists {
		return operator.Permanent(fmt.Errorf("publication %q does not exist; run: %s", p.Name,
			c.server.Publish(p, tablesOf(all))))
	}
	for _, b := range all {
		err = errors.Join(err, c.server.CheckMember(p, b.table, b.columns()))
	}
	return err
}

var (
	slotName = regexp.MustCompile(`^flyball_[a-z0-9]+_[0-9a-f]{8}$`)
	notName  = regexp.MustCompile(`[^a-z0-9]`)
)

// slotPrefix returns the beginning of the names of all slots of a state.
func slotPrefix(state string) string {
	return "flyball_" + notName.ReplaceAllString(strings.ToLower(state), "") + "_"
}

func (s *source) Resumes(positions []operator.Committed) error {
	for _, c := range positions {
		if _, err := position.Decode(c.Offset); err != nil || !slotName.MatchString(c.Split.ID) {
			return fmt.Errorf("the checkpoint has the position of another kind of source, in %q", c.Split.ID)
		}
	}
	return nil
}

func (s *source) Restored(positions []operator.Committed) {
	if len(positions) > 0 && slotName.MatchString(positions[0].Split.ID) {
		s.restored = positions[0].Split
	}
}

func (s *source) Splits(context.Context) ([]operator.Split, error) {
	if s.restored.ID != "" {
		return []operator.Split{s.restored}, nil
	}
	name := fmt.Sprintf("%s%08x", slotPrefix(s.site.State), crc32.ChecksumIEEE([]byte(s.site.Step)))
	return []operator.Split{{ID: name, Payload: []byte(s.db.address())}}, nil
}

func (s *source) Open(_ context.Context, split operator.Split, offset []byte) (dataflow.Reader[Event], error) {
	at, err := position.Decode(offset)
	if err != nil {
		return nil, operator.Permanent(err)
	}
	return newReader(s, split.ID, at), nil
}

func (s *source) Reserved(split operator.Split) string {
	return fmt.Sprintf("the replication slot %s of %s, which retains WAL until you run: %s", split.ID, split.Payload,
		dropStatement(split.ID))
}

// dropStatement returns the statements that drop a slot whose name matches slotName, and its publication.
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
		last = fmt.Errorf("%w; the flow has created its slot in %s, so give the URL of that database", last, origin)
	}
	if err != nil {
		return fmt.Errorf("drop the replication slots %s* of %s: %w", slotPrefix(r.State), s.db.address(), last)
	}
	return nil
}

func (s *source) dropSlots(ctx context.Context, state string) error {
	conn, err := s.db.connectPrimary(ctx)
	if err != nil {
		return err
	}
	defer hangUp(conn)
	if s.restored.ID != "" {
		found, err := catalog.DropAll(ctx, conn, s.restored.ID)
		if err != nil {
			return err
		}
		if !found && string(s.restored.Payload) != s.db.address() {
			return errors.New("it has none")
		}
	}
	_, err = catalog.DropAll(ctx, conn, slotPrefix(state))
	return err
}

// awaited is [Database.awaited] that also waits for a slot.
func (s *source) awaited(err error) string {
	if inUse, ok := errors.AsType[*catalog.InUse](err); ok {
		return inUse.Error()
	}
	return s.db.awaited(err)
}
