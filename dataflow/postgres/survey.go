package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/catalog"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/position"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/schema"
	"github.com/flyball-stream/flyball/dataflow/remedy"
)

// A survey compares a position with a server, for a reader or for the check of a start. It changes nothing there.
type survey struct {
	*source
	slot    string
	at      *position.Position
	session *session // nil if there is none
	lost    *loss    // why the stream cannot go on from the position, or nil

	rereads     map[string]string        // as in operator.Site
	renewal     func(step string) uint64 // the same; it may be nil
	mayBeBehind bool                     // another process may have gone on from the position
	waits       bool                     // for tables that are gone
	restored    uint64                   // the checkpoint that has the position
	consent     operator.Consent         // for this start
	hasBucket   bool                     // replicas may take turns, and then -reread is refused
}

// inspect returns the tables and their publication, or the reasons why the flow cannot go on. If that needs a new
// position, it sets lost.
func (v *survey) inspect() (all []*binding, p *catalog.Publication, err error) {
	if v.at.System != "" {
		if err = v.checkHistory(); err == nil && v.lost == nil {
			_, err = v.checkSlot()
		}
	}
	if err := v.accept(err); err != nil {
		return nil, nil, err
	}
	if all, p, err = v.describeTables(); err != nil {
		return nil, nil, err
	}
	if !p.Exists && v.publication == "" && v.at.System != "" {
		err = v.accept(&loss{error: fmt.Errorf("the publication %s is gone", p.Name), needsSlot: true})
	}
	if err != nil {
		return nil, nil, err
	}

	c := v.session
	_, err = v.compare(all, p)
	var added []*binding
	for _, b := range all {
		if v.at.Tables[b.step] == nil || p.Members[b.table.OID].Table == 0 {
			added = append(added, b)
		}
	}
	if err := admit(added); err != nil { // alone, because other remedies would publish the tables
		return nil, nil, err
	}
	if v.publication == "" {
		err = errors.Join(err, c.server.CheckPublish(p, tablesOf(added)))
	}
	if err == nil && (v.at.System == "" || v.lost != nil) && !v.mayBeBehind {
		err = c.server.CheckFreeSlot(c.ctx, c.conn, v.slot)
	}
	return all, p, err
}

// accept records a loss of the position. It returns other errors, and a loss if the tables may not be read again.
func (v *survey) accept(err error) error {
	if lost := asLoss(err); lost != nil {
		lost.isFuture = lost.isFuture || v.lost != nil && v.lost.isFuture
		lost.needsSlot = lost.needsSlot || v.lost != nil && v.lost.needsSlot
		v.lost = lost
	} else if err != nil || v.lost == nil {
		return err
	}
	if v.consent.Gaps {
		return nil
	}
	if v.lost.isFuture {
		if err := v.refuseFuture(); err != nil {
			return err
		}
	}
	isKept := func(f *followed) bool { return !v.mayReread(f) && (v.lost.isDoubtful || !v.cannotReread(f)) }
	if v.isAuto && !v.lost.isDoubtful || !slices.ContainsFunc(v.tables, isKept) {
		return nil
	}
	var notices string
	for _, f := range v.tables {
		notices += f.repeatNotice()
	}
	if v.hasBucket {
		return v.requireGaps(v.lost.Error()+notices+"; all tables must be read again", "")
	}
	remedy := "to read all tables again, start with -reread all" + labelRemedy("each table", v.tables...)
	if v.lost.isDoubtful { // a program that can compute its state again loses nothing on the wrong server
		return operator.StateLost(fmt.Errorf("%s; %s%s", v.lost.Error(), remedy, notices))
	}
	return operator.Permanent(fmt.Errorf("%s; %s%s%s", v.lost.Error(), remedy, autoRemedy(), notices))
}

// rereadRemedy says how to read a table again.
func (t *followed) rereadRemedy() string {
	return "start with -reread " + t.step + labelRemedy("the table", t)
}

// labelRemedy names the option that takes the place of -reread in a service, if the tables can have it.
func labelRemedy(which string, tables ...*followed) string {
	if slices.ContainsFunc(tables, func(t *followed) bool { return t.skipsSnapshot }) {
		return ""
	}
	return fmt.Sprintf(remedy.Say(" (in a service, give %s the option postgres.Reread with a new label)"), which)
}

func autoRemedy() string { return remedy.Say(", or give the feed the option postgres.AutoReread()") }

// stale returns the error for a table whose rows may differ from the flow's.
func (b *binding) stale(why string) error {
	return operator.Permanent(fmt.Errorf("table %s%s; to read it again, %s%s%s", b.table.SQL, why,
		b.rereadRemedy(), autoRemedy(), b.repeatNotice()))
}

// wishes returns what the position of a table has after the wishes of this start are fulfilled.
func (v *survey) wishes(f *followed) (w position.Wishes) {
	if t := v.at.Tables[f.step]; t != nil {
		w = t.Wishes
	}
	w.Label, w.Asked = f.label, cmp.Or(v.rereads[f.step], w.Asked)
	if f.keepsRows {
		w.Renewal = v.renewalOf(f.step + "/rows")
	}
	return w
}

// wanted says why a table is to be read whatever the server is like, or returns "".
func (v *survey) wanted(f *followed) string {
	switch t, w := v.at.Tables[f.step], v.wishes(f); {
	case t == nil:
		return "it is new to the flow"
	case w.Renewal != t.Renewal:
		return "the flow has dropped its rows"
	case w != t.Wishes:
		return "a user has asked for it"
	case f.isBag && !t.Done && !t.IsUntouched():
		return "it has no key, and its snapshot was interrupted"
	case t.Resume != 0:
		return "an earlier release has begun to do so"
	}
	return ""
}

// mayReread reports whether all rows of a table are to be read anyway.
func (v *survey) mayReread(f *followed) bool {
	return v.wanted(f) != "" || v.at.Tables[f.step].IsUntouched()
}

// cannotReread reports whether a table of the position is counted, and the flow lacks the keys of its rows.
func (v *survey) cannotReread(f *followed) bool {
	keys := v.at.Tables[f.step].Counting.Keys
	return f.isCounted() && (!f.storesKeys() || keys.Epoch == 0 || keys.IsPartial)
}

func (v *survey) publicationName() string { return cmp.Or(v.publication, v.slot) }

// A goneTable is the error for a table that the flow has read, and waits for.
type goneTable struct{ error }

// describeTables binds all tables, or those of some bindings.
func (v *survey) describeTables(only ...*binding) (all []*binding, p *catalog.Publication, err error) {
	c := v.session
	// A column's definition and the table's files must be of one moment.
	options := pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}
	err = pgx.BeginTxFunc(c.ctx, c.conn, options, func(pgx.Tx) (err error) {
		all, err = v.bindAll(c.ctx, c.conn, c.server, only...)
		return err
	})
	if errors.Is(err, schema.ErrNoTable) && len(v.at.Tables) > 0 && v.waits {
		return nil, nil, &goneTable{errors.New(err.Error())}
	}
	if err != nil {
		return nil, nil, err
	}

	p, err = catalog.DescribePublication(c.ctx, c.conn, v.publicationName())
	if err == nil && !p.Exists && v.publication != "" {
		err = cmp.Or(admit(all), operator.Permanent(fmt.Errorf("publication %q does not exist; run: %s", p.Name,
			c.server.Publish(p, tablesOf(all)))))
	}
	return all, p, err
}

// A verdict says how the flow goes on with a table.
type verdict struct {
	shape   position.Shape // the present one
	why     string         // it must be read from its beginning, or ""
	hasGap  bool           // changes are lost
	suspect string         // why its rows may differ although it is not read again, or ""

	// Only counted tables have these.
	recovery recovery
	counting position.Counting // the present one
	change   string            // how its columns have changed, or ""
}

// isDue reports whether only a new session can act on the verdict.
func (x verdict) isDue() bool { return x.why != "" || x.change != "" }

const earlierSuspicion = "partitions have come, gone or got new files since it was read"

// compare returns the verdict of each table. Its error lists the tables whose changes are not published, and the tables
// that must be read again without a request or AutoReread.
func (v *survey) compare(all []*binding, p *catalog.Publication) (verdicts []verdict, problems error) {
	for _, b := range all {
		x, err := v.judge(b, b.shape(p))
		if err == nil && (v.publication != "" || p.Members[b.table.OID].Table != 0) { // otherwise the source adds it
			if err = v.session.server.CheckMember(p, b.table, b.columns()); err != nil {
				err = cmp.Or(b.table.Admit(nil), err) // its remedy publishes more
			}
		}
		verdicts, problems = append(verdicts, x), errors.Join(problems, err)
	}
	return verdicts, problems
}

func (v *survey) judge(b *binding, now position.Shape) (x verdict, err error) {
	x = verdict{shape: now, why: v.wanted(b.followed)}
	t := v.at.Tables[b.step]
	if t == nil {
		return x, nil
	}
	if b.counts {
		return v.judgeCounted(b, t, now)
	}
	x.why = cmp.Or(x.why, t.Counting.Lost)
	x.hasGap = t.Resume != 0 || t.Counting.Lost != ""

	may := v.isAuto || v.mayReread(b.followed) || v.consent.Gaps && v.lost != nil
	if t.Bad.AreUnknown() {
		x.why, may = cmp.Or(x.why, "it has had bad rows"), true
	}
	switch d := t.Shape.Compare(&x.shape); {
	case d.Broken == position.Relisted && b.keepsRows && len(b.holders()) == 0:
		x.why, x.hasGap = "it "+d.Broken, true
	case d.Broken != "" && !may:
		return x, b.stale(" " + d.Broken)
	case d.Broken != "":
		x.why, x.hasGap = "it "+d.Broken, true
	case d.Stale != "" && b.keepsRows && t.Shape.HasNewFields(&now) && len(b.holders()) == 0:
		x.why = d.Stale // each row gets an update, which only tables see
	case d.Stale != "" && !b.skipsSnapshot && !may:
		return x, b.stale(": " + d.Stale)
	case d.Stale != "" && !b.skipsSnapshot:
		x.why = d.Stale
	case t.IsSuspect && may:
		x.why, x.hasGap = earlierSuspicion, true
	case d.Suspect == "" || b.table.Kind != 'p': // the stream reports the truncation of any other table
	case may:
		x.why, x.hasGap = d.Suspect, true
	case !b.skipsSnapshot:
		x.suspect = d.Suspect
	}
	return x, nil
}
