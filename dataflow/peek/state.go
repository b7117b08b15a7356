package peek

import (
	"cmp"
	"reflect"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/internal/render"
	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A Page selects some of the entries that a key has in each table.
type Page struct {
	Table         string // "" for all
	Offset, Limit int
}

// A Table has a page of the entries of a key, in the order of their times and labels.
type Table struct {
	Name          string
	Entries       []Entry
	Offset, Total int
}

// An Entry is a value, an element of a list or map, a window, a timer or a record. Times that it does not have are
// MinTimestamp.
type Entry struct {
	Label      string // JSON; may be empty
	Start, End operator.Timestamp
	At         operator.Timestamp
	Expires    operator.Timestamp
	JSON       string // empty if there is no value
	IsCut      bool
}

// State returns the state of the key in a backend, which must own its key group. It may be called wherever
// [state.Table.Scan] may. Its time grows with the entries of the key group in tables that have several for a key.
func (k Key) State(b *state.Backend, p Page) (tables []Table, err error) {
	group, shown := state.GroupOf(k.Hash, uint64(b.Groups())), k.of.shownTables(b)
	err = b.Observe(func() {
		for _, t := range shown {
			name := t.Presenter.Name
			if p.Table != "" && p.Table != name ||
				slices.ContainsFunc(tables, func(t Table) bool { return t.Name == name }) {
				continue
			}
			first := firstItems{most: p.Offset + p.Limit}
			for i := range shown {
				if shown[i].Presenter.Name == name {
					first.addEntries(&shown[i], k, group)
				}
			}
			tables = append(tables, Table{name, first.page(p.Offset, k.Hash), p.Offset, first.total})
		}
	})
	return tables, err
}

// An item is a [state.Item] with the entry that it comes from.
type item struct {
	state.Item
	from *shownTable
	key  unsafe.Pointer
}

// firstItems keeps the first of any number of items, so that memory depends on the page and not on the state.
type firstItems struct {
	items       []item
	most, total int
}

func (f *firstItems) addEntries(t *shownTable, of Key, group int) {
	t.each(of, group, func(key, value unsafe.Pointer) {
		t.Items(reflect.NewAt(t.key, key).Elem(), reflect.NewAt(t.value, value).Elem(), func(x state.Item) {
			f.total++
			if f.items = append(f.items, item{x, t, key}); len(f.items) > 2*f.most {
				f.prune()
			}
		})
	})
}

func (f *firstItems) prune() {
	slices.SortFunc(f.items, func(a, b item) int {
		return cmp.Or(cmp.Compare(timeOf(a.Start), timeOf(b.Start)), cmp.Compare(timeOf(a.At), timeOf(b.At)),
			render.Compare(a.Label, b.Label))
	})
	f.items = f.items[:min(len(f.items), f.most)]
}

// page renders the items from an offset on. Hash is that of their key.
func (f *firstItems) page(offset int, hash uint64) (entries []Entry) {
	f.prune()
	for _, x := range f.items[min(offset, len(f.items)):] {
		e := Entry{Start: timeOf(x.Start), End: timeOf(x.End), At: timeOf(x.At), Expires: operator.MinTimestamp}
		if x.Label.IsValid() {
			e.Label = render.Value(x.Label).JSON
		}
		if x.Value.IsValid() {
			value := render.Value(x.Value)
			e.JSON, e.IsCut = value.JSON, value.IsCut
		}
		if x.from.Expires != nil {
			e.Expires = timeOf(x.from.Expires(x.key, hash))
		}
		entries = append(entries, e)
	}
	return entries
}

func timeOf(t *int64) operator.Timestamp {
	if t == nil {
		return operator.MinTimestamp
	}
	return operator.Timestamp(*t)
}
