package draw

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
)

// rows has the V of each row of a table.
type rows = map[int64]int64

var mayFollowTime = []string{"", "InOrder"}

// tableVerbs are the verbs that make tables, and their updates.
var tableVerbs = []verb{
	{name: "Upsert", takes: oneStream, gives: aTable, weight: 6, options: ofKeyed(mayExpire),
		model: func(w Words, in []*model) *model {
			return base(w, in[0], func(alive []Event) (Event, bool) { return rowOf(alive[len(alive)-1]) })
		},
		build: func(s *site, in []node) node {
			if s.Has("TableRows") {
				return s.tableNode(dataflow.TableOf(dataflow.Process(s.left(in), s.name(), newUpserter, s.opts()...)))
			}
			return s.tableNode(dataflow.Upsert(s.left(in), s.name(), rowOf, s.opts()...))
		},
	},
	{name: "Fold", takes: oneStream, gives: aTable, weight: 3, options: ofKeyed(mayExpire, anyAggregate),
		model: func(w Words, in []*model) *model {
			loop := aggregateOf(w).loop
			return base(w, in[0], func(alive []Event) (Event, bool) { return Event{V: loop(alive)}, true })
		},
		build: func(s *site, in []node) node { return s.tableNode(aggregateOf(s.Words).fold(s, s.left(in))) },
	},
	{name: "Preload", gives: aTable, options: [][]string{{"", "grows"}},
		model: func(Words, []*model) *model {
			m := &model{isTable: true, isTimed: true, isInOrder: true, isConstant: true, keeps: len(constantRows())}
			m.lacksTimes = true
			for _, e := range constantInput() {
				m.changes = append(m.changes, change{Event{e.Key, e.V, math.MinInt64}, true})
			}
			return m
		},
		build: func(s *site, _ []node) node {
			all := dataflow.Read(s.g, s.part("rows"), reference{s.Has("grows")}, dataflow.Preload[Event]())
			set := func(e Event) (Event, bool) { return Event{V: e.V}, true }
			return node{table: dataflow.Upsert(dataflow.KeyBy(all, s.part("key"), keyOf), s.Name, set)}
		},
	},
	{name: "MapRows", takes: oneTable, gives: aTable,
		model: func(w Words, in []*model) *model {
			m := derive(in[0].isTimed, in, func(t []rows) rows {
				return each(t[0], func(key, v int64) (Event, bool) { return versionOf(w).mapRow(key, Event{V: v}) })
			})
			m.keeps = 0
			return m
		},
		build: func(s *site, in []node) node {
			mapped := dataflow.MapRows(in[0].table, s.Name, versionOf(s.Words).mapRow, s.opts()...)
			return node{table: mapped, same: in[0].same}
		},
	},
	ofTables("Regroup", oneTable, ofStep(mayFollowTime, anyAggregate), regroup, func(s *site, in []node) table {
		return aggregateOf(s.Words).regroup(s, in[0].table)
	}),
	ofTables("JoinTables", twoTables, ofStep(mayFollowTime), joinTables, func(s *site, in []node) table {
		return dataflow.JoinTables(in[0].table, s.name(), in[1].table, versionOf(s.Words).pair, s.opts()...)
	}),
	ofTables("JoinBy", twoTables, ofStep(mayFollowTime), joinBy, func(s *site, in []node) table {
		v := versionOf(s.Words)
		pair := func(key int64, l Event, r *Event) (Event, bool) { return v.pair(key, &l, r) }
		if v.joinsOnKey() {
			return dataflow.JoinOn(in[0].table, s.name(), in[1].table, v.foreignKey, pair, s.opts()...)
		}
		foreign := func(row Event) int64 { return v.foreignKey(0, row) }
		return dataflow.JoinBy(in[0].table, s.name(), in[1].table, foreign, pair, s.opts()...)
	}),
	ofTables("Rank", oneTable, ofStep(mayFollowTime, []string{"TableOf"}), rank, buildRank),
	{name: "Latest", takes: oneTable, gives: aTable, weight: 2,
		options: ofStep(append([]string{"AtEnd"}, anyRelease...)),
		model: func(w Words, in []*model) *model {
			m := derive(false, in, func(t []rows) rows { return t[0] })
			m.atEnd = w.Has("AtEnd")
			return m
		},
		build: func(s *site, in []node) node {
			latest := dataflow.Latest(in[0].table.Updates(), s.name(), keyOfUpdate, releaseOf(s.Words), s.opts()...)
			return s.tableNode(dataflow.TableOf(latest))
		},
	},
	{name: "Updates", takes: oneTable, weight: 2, model: updates,
		build: func(s *site, in []node) node {
			return node{stream: dataflow.Map(in[0].table.Updates(), s.Name, func(u update) Event {
				had, has := u.Kind != dataflow.Inserted, u.Kind != dataflow.Deleted
				return result(u.Key, bit(had), u.Before.V, bit(has), u.After.V)
			})}
		},
	},
	{name: "UpsertUpdates", takes: []shape{aTimedTable}, gives: aTable, options: ofStep([]string{"InOrder"}),
		model: func(_ Words, in []*model) *model {
			if len(in[0].sources) == 0 {
				return nil
			}
			m := derive(true, in, func(t []rows) rows { return t[0] })
			m.isInOrder = true
			return m
		},
		build: func(s *site, in []node) node {
			byKey := dataflow.KeyBy(in[0].table.Updates(), s.part("key"), keyOfUpdate, in[0].same...)
			after := func(u update) (Event, bool) { return u.After, u.Kind != dataflow.Deleted }
			return s.tableNode(dataflow.Upsert(byKey, s.name(), after, s.opts()...))
		},
	},
}

func rowOf(e Event) (Event, bool) { return Event{V: e.V % 50}, e.V%7 != 0 }
func keyOfUpdate(u update) int64  { return u.Key }

// A version has the functions of a step that makes a table from others.
type version int64

func versionOf(w Words) version { return version(w.Int("Version")) }

func (v version) groupOf(_ int64, row Event) int64 { return (row.V + int64(v)) % 3 }

// joinsOnKey reports whether this version of a JoinBy is a JoinOn.
func (v version) joinsOnKey() bool { return v > 0 }

func (v version) foreignKey(key int64, row Event) int64 {
	if v.joinsOnKey() {
		row.V += key
	}
	return v.groupOf(key, row)
}

func (v version) mapRow(key int64, e Event) (Event, bool) {
	e.V += int64(v)
	return Event{V: mix(key, e.V) % 20}, isCommon(e)
}

func (v version) pair(key int64, l, r *Event) (Event, bool) {
	e, ok := outerPair(key, l, r)
	return Event{V: e.V + int64(v)}, ok
}

// An upserter is Upsert as a processor.
type upserter struct{ rows dataflow.Value[Event] }

func newUpserter() upserter { return upserter{dataflow.NewValue[Event]("rows", dataflow.TableRows())} }

func (p upserter) Process(c *dataflow.Context[int64, update], e Event) error {
	before, had, err := p.rows.Lookup(c)
	switch after, has := rowOf(e); {
	case err != nil || had == has && (!has || before == after):
		return err
	case !has:
		c.Emit(update{Key: e.Key, Kind: dataflow.Deleted, Before: before})
		return p.rows.Clear(c)
	case had:
		c.Emit(update{Key: e.Key, Kind: dataflow.Changed, Before: before, After: after})
		return p.rows.Set(c, after)
	default:
		c.Emit(update{Key: e.Key, Kind: dataflow.Inserted, After: after})
		return p.rows.Set(c, after)
	}
}

// base returns the model of a table that is made of a stream. Row gets the records of a key that have not expired.
func base(w Words, in *model, row func(alive []Event) (Event, bool)) *model {
	all, ok := in.asSeen(w)
	if !ok {
		return nil
	}
	m := &model{isTable: true, isExact: true, isInOrder: sorts(w), isTimed: sorts(w) || in.isSorted()}
	life := w.Seconds("Expire")
	for _, key := range byKey(all) {
		for i, e := range key {
			r, has := row(alive(key, i, life))
			m.changes = append(m.changes, change{Event{e.Key, r.V, e.At}, has})
			if ends := e.At + int64(life); life > 0 && (i == len(key)-1 || key[i+1].At >= ends) {
				m.changes = append(m.changes, change{Event{Key: e.Key, At: ends}, false})
			}
		}
	}
	if life == 0 {
		m.keeps = in.countKeys()
	}
	return m
}

// derive returns the model of a table whose rows are a function of those of others. If it is timed, the function is
// applied at each event time, and otherwise only at the end.
func derive(isTimed bool, in []*model, f func([]rows) rows) *model {
	m, times := &model{isTable: true, isTimed: isTimed, isInOrder: true}, map[int64]bool{}
	for _, t := range in {
		m.isInOrder = m.isInOrder && t.isInOrder
		for _, c := range t.changes {
			times[c.At] = true
		}
	}
	if !isTimed {
		times = map[int64]bool{math.MaxInt64: true}
	}

	var before rows
	for _, at := range slices.Sorted(maps.Keys(times)) {
		var inputs []rows
		for _, t := range in {
			inputs = append(inputs, t.rowsAt(at))
		}
		after := f(inputs)
		for _, key := range keysOf(before, after) {
			old, had := before[key]
			if v, has := after[key]; v != old || has != had {
				m.changes = append(m.changes, change{Event{key, v, at}, has})
			}
		}
		before, m.keeps = after, len(inputs[0])+len(inputs[len(in)-1])
	}
	return m
}

func keysOf(a, b rows) []int64 {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}

func each(t rows, f func(key, v int64) (Event, bool)) rows {
	out := rows{}
	for key, v := range t {
		if e, ok := f(key, v); ok {
			out[key] = e.V
		}
	}
	return out
}

// ofTables returns a verb that makes a table of all rows of others. It keeps the order of event time if it has the
// option InOrder. It does so without being told if its tables are in order, and a later step needs that.
func ofTables(
	name string, takes []shape, options [][]string, f func(Words, []rows) rows, build func(*site, []node) table,
) verb {
	return verb{name: name, takes: takes, gives: aTable, weight: 3, options: options,
		model: func(w Words, in []*model) *model {
			l, r := in[0], in[len(in)-1]
			if w.Has("InOrder") && len(l.sources)+len(r.sources) == 0 {
				return nil
			}
			follows := w.Has("InOrder") || l.isInOrder && r.isInOrder && !w.Has("AnyOrder")
			return derive(follows && l.isTimed && r.isTimed, in, func(t []rows) rows { return f(w, t) })
		},
		build: func(s *site, in []node) node { return s.tableNode(build(s, in)) },
	}
}

// grouped returns the rows of each group in the order of their keys.
func grouped(w Words, t rows) map[int64][]Event {
	all := map[int64][]Event{}
	for _, key := range keysOf(t, nil) {
		e := Event{Key: key, V: t[key]}
		group := versionOf(w).groupOf(key, e)
		all[group] = append(all[group], e)
	}
	return all
}

func regroup(w Words, t []rows) rows {
	out := rows{}
	for group, all := range grouped(w, t[0]) {
		out[group] = aggregateOf(w).loop(all)
	}
	return out
}

func rowAt(t rows, key int64) *Event {
	if v, ok := t[key]; ok {
		return &Event{V: v}
	}
	return nil
}

func joinTables(w Words, t []rows) rows {
	both := maps.Clone(t[0])
	maps.Copy(both, t[1])
	return each(both, func(key, _ int64) (Event, bool) {
		return versionOf(w).pair(key, rowAt(t[0], key), rowAt(t[1], key))
	})
}

func joinBy(w Words, t []rows) rows {
	return each(t[0], func(key, v int64) (Event, bool) {
		return versionOf(w).pair(key, &Event{V: v}, rowAt(t[1], versionOf(w).foreignKey(key, Event{V: v})))
	})
}

const places = 2

func rank(w Words, t []rows) rows {
	out := rows{}
	for group, all := range grouped(w, t[0]) {
		slices.SortStableFunc(all, compareSmall)
		for i, e := range all[:min(places-w.Int("fewer"), len(all))] {
			out[group*places+int64(i)] = mix(e.Key, e.V)
		}
	}
	return out
}

func buildRank(s *site, in []node) table {
	type placed = dataflow.Update[dataflow.Place[int64], dataflow.Entry[int64, Event]]
	by, n := versionOf(s.Words).groupOf, places-s.Int("fewer")
	ranking := dataflow.Rank(in[0].table, s.name(), by, n, compareSmall, s.opts()...)
	return dataflow.TableOf(dataflow.Map(ranking.Updates(), s.part("rows"), func(p placed) update {
		u := update{Key: p.Key.Group*places + int64(p.Key.Rank-1), Kind: p.Kind}
		if p.Kind != dataflow.Inserted {
			u.Before.V = mix(p.Before.Key, p.Before.Value.V)
		}
		if p.Kind != dataflow.Deleted {
			u.After.V = mix(p.After.Key, p.After.Value.V)
		}
		return u
	}, s.same()...))
}

func updates(_ Words, in []*model) *model {
	if !in[0].isExact {
		return nil
	}
	m, latest := stream(nil), map[int64]change{}
	for _, c := range in[0].changes {
		c.V *= bit(c.has)
		if old := latest[c.Key]; old.has != c.has || old.V != c.V {
			m.events = append(m.events, Event{c.Key, mix(bit(old.has), old.V, bit(c.has), c.V), c.At})
		}
		latest[c.Key] = c
	}
	return m
}

func constantInput() (all []Event) {
	for key, row := range constantRows() {
		all = append(all, Event{Key: key, V: row.V})
	}
	slices.SortFunc(all, func(a, b Event) int { return cmp.Compare(a.Key, b.Key) })
	return all
}
