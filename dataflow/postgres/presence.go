package postgres

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/client"
	"github.com/flyball-stream/flyball/dataflow/postgres/internal/rival"
)

// A presence shows a database that a state runs, and reports other states of its job. The steps of an attempt on one
// host share it, so they need one connection together. Its goroutine owns all fields but requests and done.
type presence struct {
	db       Database
	steps    flowSteps
	requests chan *occupant
	done     chan struct{}

	conn      *pgx.Conn // nil after an error
	occupants []*occupant

	seen, shown string // the trouble of the latest look, and the reported one
	endTrouble  func()
}

// An occupant is a step in a presence.
type occupant struct {
	claim    rival.Claim
	site     operator.Site
	check    func(context.Context, *pgx.Conn) error // is called at each look, unless it is nil
	admitted chan error                             // gets the answer for a new state
	entered  *pgx.Conn                              // the connection that has its locks
}

type presenceKey struct {
	attempt context.Context
	db      Database
}

// presences has a *presence for each presenceKey whose attempt runs.
var presences sync.Map

const (
	// lookPeriod is the time between two looks for rivals.
	lookPeriod = 5 * time.Second
	// confirmPause is the time for which a rival must last. A new state shows for a moment before it is refused.
	confirmPause = time.Second
)

// occupy enters the claim of a step until its attempt ends. A state without a checkpoint gets an error if it has a
// rival. Other states do not wait for the server.
func occupy(
	attempt context.Context, db Database, steps flowSteps, site operator.Site, c rival.Claim,
	check func(context.Context, *pgx.Conn) error,
) error {
	if site.Job.Name == "" || site.AtEnd == nil {
		return nil
	}
	key := presenceKey{attempt, db}
	stored, exists := presences.LoadOrStore(key, &presence{
		db: db, steps: steps, done: make(chan struct{}), endTrouble: func() {},
		requests: make(chan *occupant, 2*len(steps())), // a source may be started twice
	})
	p := stored.(*presence)
	if !exists {
		site.AtEnd(func() { <-p.done })
		go func() {
			defer close(p.done)
			defer presences.Delete(key)
			p.run(attempt)
		}()
	}

	o := &occupant{claim: c, site: site, check: check, admitted: make(chan error, 1)}
	select {
	case p.requests <- o:
	case <-p.done:
	}
	if site.Restored != 0 {
		return nil
	}
	select {
	case err := <-o.admitted:
		if db.awaited(err) != "" {
			return operator.Unavailable(err)
		}
		return markLasting(err)
	case <-p.done:
		return attempt.Err()
	}
}

func (p *presence) run(ctx context.Context) {
	defer p.leave()
	for pause := lookPeriod; ; {
		select {
		case <-ctx.Done():
			return
		case o := <-p.requests:
			p.occupants, pause = append(p.occupants, o), confirmPause
			census, err := p.takeCensus(ctx, o)
			if err == nil {
				err = admitState(o.claim, census)
			}
			o.admitted <- err
		case <-time.After(pause):
			pause = p.look(ctx)
		}
	}
}

// look reports the rivals of the first step that has some. It returns the time until the next look.
func (p *presence) look(ctx context.Context) time.Duration {
	var what, advice string
	var site operator.Site
	for _, o := range p.occupants {
		census, err := p.takeCensus(ctx, o)
		if err != nil { // the steps report an outage
			o.site.Log.Debug("could not look for other states", "err", err)
			return confirmPause
		}
		rivals := slices.DeleteFunc(census.Rivals(), func(r rival.Rival) bool {
			return r.Slot.Name != "" && p.steps.mayRead(r.Slot.Name)
		})
		if what == "" && len(rivals) > 0 {
			what, advice = rivalTrouble(o.claim, rivals)
			site = o.site
		}
	}

	if trouble := what + advice; trouble != p.seen {
		p.seen = trouble
		return confirmPause
	}
	if p.shown != p.seen {
		p.endTrouble()
		p.shown, p.endTrouble = p.seen, func() {}
		if what != "" {
			p.endTrouble = site.Trouble(what, advice)
		}
	}
	if what != "" { // the user may be waiting for a remedy to work
		return confirmPause
	}
	return lookPeriod
}

// serverKeepAlive makes the server release the locks within a minute after their machine has vanished.
var serverKeepAlive = client.Settings{
	"tcp_keepalives_idle": "15", "tcp_keepalives_interval": "10", "tcp_keepalives_count": "4",
	"tcp_user_timeout": "1min",
}

// connect opens the connection. A feed has no ledger for a lease, so it needs a session.
func (p *presence) connect(ctx context.Context) (*pgx.Conn, error) {
	dialer := p.db.primary(nil)
	dialer.Settings = dialer.Settings.With(serverKeepAlive)
	if p.steps.follows(p.db) {
		return dialer.DialSession(ctx)
	}
	return dialer.Dial(ctx)
}

// takeCensus also takes the locks of a step, unless the connection has them, and makes its check.
func (p *presence) takeCensus(ctx context.Context, o *occupant) (census *rival.Census, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if p.conn == nil {
		p.conn, err = p.connect(ctx)
	}
	switch {
	case err != nil:
	case o.entered == p.conn:
		census, err = o.claim.Stay(ctx, p.conn)
	default:
		o.entered = p.conn
		census, err = o.claim.Enter(ctx, p.conn)
	}
	if err == nil && o.check != nil {
		err = o.check(ctx, p.conn)
	}
	if err != nil {
		client.HangUp(p.conn)
		p.conn = nil
		return nil, fmt.Errorf("look for other states of the job in %s: %w", p.db.address(), err)
	}
	return census, nil
}

// leave releases the locks and leases, so that a run which follows at once finds none.
func (p *presence) leave() {
	p.endTrouble()
	if p.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, o := range p.occupants {
		_ = o.claim.Leave(ctx, p.conn) // locks also end with the connection, and leases expire
	}
	client.HangUp(p.conn)
}
