package draw

import (
	"slices"

	"github.com/flyball-stream/flyball/dataflow"
)

type (
	events = dataflow.Stream[Event]
	keyed  = dataflow.Keyed[int64, Event]
	table  = dataflow.Table[int64, Event]
	update = dataflow.Update[int64, Event]
)

// A verb is a step of a script, in two forms: as plain loops, and for the engine.
type verb struct {
	name   string
	takes  []shape
	gives  shape
	weight int // how many times as often as usual it is drawn
	// options has the choices of the verb. One alternative of each is drawn. It may be empty or have several words, and
	// the value * is a random number.
	options [][]string
	model   func(w Words, in []*model) *model // nil if the results are not determined
	build   func(s *site, in []node) node
}

var verbs = slices.Concat(recordVerbs, keyedVerbs, windowVerbs, joinVerbs, tableVerbs)

func verbNamed(name string) *verb {
	if i := slices.IndexFunc(verbs, func(v verb) bool { return v.name == name }); i >= 0 {
		return &verbs[i]
	}
	return nil
}

// A shape is a kind of input or result.
type shape int

const (
	aStream shape = iota
	aTable
	aTimedTable
	aConstantTable
)

func (s shape) fits(m *model) bool {
	return !m.isLast && m.isTable == (s != aStream) && (s != aTimedTable || m.isTimed) &&
		(s != aConstantTable || m.isConstant)
}

var (
	oneStream  = []shape{aStream}
	twoStreams = []shape{aStream, aStream}
	oneTable   = []shape{aTable}
	twoTables  = []shape{aTable, aTable}
)

// ofStep returns the choices of a verb with state, and some more.
func ofStep(more ...[]string) [][]string {
	return append(more, []string{"", "", "", "", "", "Parallelism=2", "Alias", "AnyOrder"})
}

// ofKeyed is ofStep for a verb whose first input is a keyed stream.
func ofKeyed(more ...[]string) [][]string { return ofStep(append(more, []string{"", "KeepKey"})...) }

var (
	mayOrder  = []string{"", "InOrder", "InOrder"}
	mayExpire = []string{"", "InOrder", "InOrder", "Expire=7"}
)

// A node is a stream or a table on the engine.
type node struct {
	stream events
	table  table
	same   []dataflow.Option // keep a step in the tasks of the table, and so its updates in order
}

// A site is the place of a source or step in the flow that is being built.
type site struct {
	g *dataflow.Graph
	Line
	start int // the number of earlier processes
}

// names returns the name of the step. With an alias it alternates from process to process.
func (s *site) names() (name, other string) {
	if s.start%2 == 1 && (s.Has("Alias") || s.Has("ReadAlias")) {
		return s.Name + "-renamed", s.Name
	}
	return s.Name, s.Name + "-renamed"
}

func (s *site) name() string {
	name, _ := s.names()
	return name
}

// part returns the name of a further step.
func (s *site) part(what string) string { return s.Name + "-" + what }

// opts returns the options that the words name.
func (s *site) opts() (opts []dataflow.Option) {
	_, other := s.names()
	for word, option := range map[string]dataflow.Option{
		"InOrder": dataflow.InOrder(), "Expire": dataflow.Expire(s.Seconds("Expire")), "Alias": dataflow.Alias(other),
		"AnyOrder": dataflow.AnyOrder(), "SplitHotKeys": dataflow.SplitHotKeys(),
		"Version": dataflow.Version(s.Int("Version")),
	} {
		if s.Has(word) {
			opts = append(opts, option)
		}
	}
	return append(opts, s.same()...)
}

func (s *site) same() []dataflow.Option {
	if s.Has("Parallelism") {
		return []dataflow.Option{dataflow.Parallelism(s.Int("Parallelism"))}
	}
	return nil
}

func (s *site) joinOpts() (opts []dataflow.JoinOption) {
	for _, o := range s.opts() {
		opts = append(opts, o)
	}
	if s.Has("TTL") {
		opts = append(opts, dataflow.TTL(s.Seconds("TTL")))
	}
	return opts
}

func (s *site) left(in []node) keyed {
	if s.Has("KeepKey") {
		return dataflow.KeepKey(in[0].stream, s.part("left"), keyOf)
	}
	return dataflow.KeyBy(in[0].stream, s.part("left"), keyOf)
}

func (s *site) right(in []node) keyed { return dataflow.KeyBy(in[1].stream, s.part("right"), keyOf) }

func (s *site) tableNode(t table) node { return node{table: t, same: s.same()} }
