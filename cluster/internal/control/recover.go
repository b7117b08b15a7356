package control

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
	"github.com/oklog/ulid/v2"
	"google.golang.org/protobuf/proto"

	controlv1 "github.com/flyball-stream/flyball/proto/control/v1"
)

// A Survivor is the log of a stopped node, from which a cluster can go on after its quorum is lost for good.
//
// The recovered cluster has another identity, so its nodes and the former members refuse each other. The identity
// differs only in its time, by which a former member can tell that it has been replaced; see [Replaces].
type Survivor struct {
	Name    string   // of the node, "" if the log does not tell it
	Others  []string // names of the other members
	Index   uint64   // of the last entry
	Term    uint64   // of the last entry
	Damage  error    // nil if the log is whole
	Missing uint64   // entries that cannot be read
	// State is the result of all entries that can be read. The last ones may not have been committed.
	State *controlv1.State

	dir     string
	isAside bool // the log is one that the node has set aside
	remains remains
}

// ReadSurvivor reads the log in the directory of a stopped node, as far as it can be read. If the node has set its log
// aside and has got no other, it reads that one.
func ReadSurvivor(dir string) (s *Survivor, err error) {
	if err := finishReplacement(dir); err != nil {
		return nil, err
	}
	s = &Survivor{dir: dir}
	s.remains, s.Damage, err = readRemains(dir)
	if s.isAside = s.remains.values[rejoinKey] != nil && s.remains.last == 0 && exists(dir+oldSuffix); s.isAside {
		s.remains, s.Damage, err = readRemains(dir + oldSuffix)
	}
	r := s.remains
	if err != nil {
		return nil, err
	} else if r.last == 0 && s.Damage == nil {
		return nil, errors.New("the node has never got a Raft log; recover from another one")
	}

	s.Index, s.Term, s.Missing = r.last, r.lastTerm(), r.last-r.snapshot.Index-uint64(len(r.entries))
	for _, server := range r.servers() {
		if name := parseNode(server.Address).Name; string(server.ID) == string(r.values[nodeKey]) {
			s.Name = name
		} else {
			s.Others = append(s.Others, name)
		}
	}
	s.State, err = r.replay()
	return s, err
}

// replay returns the state after the snapshot and all entries.
func (r remains) replay() (*controlv1.State, error) {
	m := &stateMachine{&Control{state: &controlv1.State{}, changed: make(chan struct{})}}
	m.Log = slog.New(slog.DiscardHandler)
	if err := proto.Unmarshal(r.state, m.state); err != nil {
		return nil, fmt.Errorf("read the Raft snapshot: %w", err)
	}
	if m.state.Format > MaxFormat {
		return nil, fmt.Errorf("the Raft snapshot has format %d: use the program of the nodes", m.state.Format)
	}
	for _, l := range r.entries {
		if l.Type == raft.LogCommand {
			m.Apply(l) // a command may be refused, as it was then
		}
	}
	return m.state, m.Err()
}

// Recover replaces the log by that of a new cluster with a state. The node is its only member. The log before is kept.
func (s *Survivor) Recover(state *controlv1.State) error {
	state = proto.CloneOf(state)
	state.Cluster, state.Index = successorOf(s.remains.cluster(), time.Now()), s.Index+1
	term := s.remains.term() + 1
	return replaceStore(s.dir, s.isAside, func(next string) (err error) {
		err = createStore(next, map[string][]byte{clusterKey: []byte(state.Cluster), termKey: keyOf(term)})
		if err != nil {
			return err
		}
		to, err := openStore(next)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, to.db.Close()) }()

		// As the leader, the node corrects its name and address.
		self := Node{ID: to.value(nodeKey), Name: cmp.Or(s.Name, "survivor")}
		_, encoder := raft.NewInmemTransport("")
		sink, err := to.snapshots.Create(1, state.Index, term, firstConfiguration([]Node{self}), state.Index, encoder)
		if err != nil {
			return err
		}
		return stateSnapshot{state}.Persist(sink)
	})
}

// Rejoin sets the log in the directory of a stopped node aside. The node then joins the first cluster that it reaches,
// as a new member.
func Rejoin(dir string) error {
	if err := finishReplacement(dir); err != nil {
		return err
	}
	return setAside(dir, "", "it has left its former cluster")
}

// successorOf returns the identity of the cluster that is recovered from another one, which may be unknown.
func successorOf(cluster string, now time.Time) string {
	id, err := ulid.Parse(cluster)
	if err != nil {
		return ulid.MustNew(ulid.Timestamp(now), rand.Reader).String()
	}
	_ = id.SetTime(max(ulid.Timestamp(now), id.Time()+1)) // fails only after the year 10889
	return id.String()
}

// Replaces reports whether a cluster has been recovered from a former one, given their identities.
func Replaces(cluster, former string) bool {
	a, errA := ulid.Parse(cluster)
	b, errB := ulid.Parse(former)
	return errA == nil && errB == nil && string(a.Entropy()) == string(b.Entropy()) && a.Time() > b.Time()
}
