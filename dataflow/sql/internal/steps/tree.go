package steps

import (
	"iter"

	"github.com/flyball-stream/flyball/dataflow"
)

// A tree has, for each key of a step, strings with weights in their order. It is a B+ tree whose pages are entries of
// state. So a string is stored once, with about three more bytes; a key with few strings takes one entry; a change
// costs the logarithm of their number; and no index has to be in memory. Pages are freed when they are empty, and are
// not merged.
//
// Pages change in place, which is safe because state encodes an entry for a running checkpoint before it hands it out.
// The strings that a tree returns are therefore valid only until it changes.
type tree struct {
	roots dataflow.Value[root]
	pages dataflow.MapState[int64, page]
	buf   []byte
	held  heldRoot
}

// A heldRoot is the root of the current key between hold and release.
type heldRoot struct {
	root
	isHeld, isRead, isChanged bool
}

type root struct {
	Page   page
	Weight int64 // of all strings
	Last   int64 // the greatest number that a page has had
}

func newTree(name string, opts ...dataflow.StateOption) *tree {
	return &tree{
		roots: dataflow.NewValue[root](name+"-roots", opts...),
		pages: dataflow.NewMapState[int64, page](name + "-pages"),
	}
}

func (t *tree) root(c dataflow.Scope) (r root) {
	if t.held.isRead {
		return t.held.root
	}
	r, _, err := t.roots.Lookup(c) // Get and must would each copy it again
	check(err)
	if t.held.isHeld {
		t.held.root, t.held.isRead = r, true
	}
	return r
}

// setRoot replaces a root that has been read. An empty tree has the zero root.
func (t *tree) setRoot(c dataflow.Scope, r root) {
	switch {
	case t.held.isHeld:
		t.held.root, t.held.isChanged = r, true
	case r.Page == nil:
		check(t.roots.Clear(c))
	default:
		check(t.roots.Set(c, r))
	}
}

// hold keeps the root out of state until release, which must follow for the same key. The tree may be nil.
func (t *tree) hold() {
	if t != nil {
		t.held.isHeld = true
	}
}

func (t *tree) release(c dataflow.Scope) {
	if t == nil {
		return
	}
	held := t.held
	t.held = heldRoot{}
	if held.isChanged {
		t.setRoot(c, held.root)
	}
}

// emptyLeaf has no room, so it never changes.
var emptyLeaf = page{0}

// priorWeights are the weights before a call of put.
type priorWeights struct{ ofKey, ofTree int64 }

// put adds the weight of a cell to its key, and sets the note.
func (t *tree) put(c dataflow.Scope, x cell) priorWeights {
	r := t.root(c)
	if r.Page.isEmpty() {
		r.Page = emptyLeaf
	}
	p, ofKey := t.putBelow(c, &r, r.Page, x)
	before := priorWeights{ofKey, r.Weight}
	r.Weight += x.weight
	if p.isEmpty() {
		t.setRoot(c, root{})
		return before
	}
	if left, right, between := p.split(); right != nil {
		p = t.newPage(c, &r, "", left).appendTo(page{p[0] + 1})
		p = t.newPage(c, &r, between, right).appendTo(p)
	}
	for !p.isLeaf() { // an only child becomes the root
		child, end := p.cell(firstCell)
		if end < len(p) {
			break
		}
		p = get(c, t.pages, child.note)
		check(t.pages.Delete(c, child.note))
	}
	r.Page = p
	t.setRoot(c, r)
	return before
}

// newPage stores a page, and returns the cell for its parent.
func (t *tree) newPage(c dataflow.Scope, r *root, key string, p page) cell {
	r.Last++
	check(t.pages.Put(c, r.Last, p))
	return cell{key, p.weight(len(p)), r.Last}
}

// putBelow is put for a subtree. The caller must split and store the page that it returns.
func (t *tree) putBelow(c dataflow.Scope, r *root, p page, x cell) (_ page, before int64) {
	at := p.find(x.key)
	if p.isLeaf() {
		return t.putInLeaf(p, at, x)
	}
	child, end := p.cell(at)
	below, before := t.putBelow(c, r, get(c, t.pages, child.note), x)
	left, right, between := below.split()
	if left.isEmpty() {
		check(t.pages.Delete(c, child.note))
		return t.replace(p, at, end), before
	}
	check(t.pages.Put(c, child.note, left))
	child.weight += x.weight
	if right == nil {
		return t.replace(p, at, end, child), before
	}
	next := t.newPage(c, r, between, right)
	child.weight -= next.weight
	return t.replace(p, at, end, child, next), before
}

func (t *tree) putInLeaf(p page, at int, x cell) (_ page, before int64) {
	end := at
	if at < len(p) {
		if old, next := p.cell(at); old.key == x.key {
			before, end = old.weight, next
		}
	}
	x.weight += before
	if x.weight == 0 {
		return t.replace(p, at, end), before
	}
	return t.replace(p, at, end, x), before
}

// replace is [page.replace] for cells whose keys may be in the page.
func (t *tree) replace(p page, at, end int, cells ...cell) page {
	t.buf = t.buf[:0]
	for _, x := range cells {
		t.buf = x.appendTo(t.buf)
	}
	return p.replace(at, end, t.buf)
}

// annotate calls f for each cell of the leaves. F returns its new note.
func (t *tree) annotate(c dataflow.Scope, f func(cell) int64) {
	r := t.root(c)
	if r.Page = t.annotateBelow(c, r.Page, f); r.Page != nil {
		t.setRoot(c, r)
	}
}

// annotateBelow is annotate for a subtree. It returns the page if the caller must store it, and otherwise nil.
func (t *tree) annotateBelow(c dataflow.Scope, p page, f func(cell) int64) (changed page) {
	for at := firstCell; at < len(p); {
		x, end := p.cell(at)
		if !p.isLeaf() {
			if child := t.annotateBelow(c, get(c, t.pages, x.note), f); child != nil {
				check(t.pages.Put(c, x.note, child))
			}
		} else if note := f(x); note != x.note {
			changed = t.replace(p, at, end, cell{x.key, x.weight, note})
			p, end = changed, end+len(changed)-len(p)
		}
		at = end
	}
	return changed
}

// walk calls f for the cells of a subtree's leaves from a key on, and reports whether f has always returned true.
func (t *tree) walk(c dataflow.Scope, p page, from string, f func(cell) bool) bool {
	if p.isEmpty() {
		return true
	}
	for at := p.find(from); at < len(p); {
		var x cell
		x, at = p.cell(at)
		if p.isLeaf() && !f(x) || !p.isLeaf() && !t.walk(c, get(c, t.pages, x.note), from, f) {
			return false
		}
	}
	return true
}

// rank returns the weight of the strings that are less than key.
func (t *tree) rank(c dataflow.Scope, key string) (weight int64) {
	for p := t.root(c).Page; !p.isEmpty(); {
		at := p.find(key)
		weight += p.weight(at)
		if p.isLeaf() {
			break
		}
		child, _ := p.cell(at)
		p = get(c, t.pages, child.note)
	}
	return weight
}

// at returns the cell with a rank, which must be less than the tree's weight. No weight may be negative.
func (t *tree) at(c dataflow.Scope, rank int64) cell {
	for p, at := t.root(c).Page, firstCell; ; {
		switch x, end := p.cell(at); {
		case rank >= x.weight:
			rank, at = rank-x.weight, end
		case p.isLeaf():
			return x
		default:
			p, at = get(c, t.pages, x.note), firstCell
		}
	}
}

// An ordered is a bag in the order of sort keys, in one of its stored forms. The zero value has no state.
type ordered struct {
	sorted *sorted
	tree   *tree // its notes are the lengths of the sort keys
}

func newOrdered(name string, isPacked bool) ordered {
	if isPacked {
		return ordered{tree: newTree(name)}
	}
	return ordered{sorted: new(newSorted(name))}
}

func (o ordered) add(c dataflow.Scope, key string, p placed) {
	if o.tree != nil {
		o.tree.put(c, cell{key, p.Weight, int64(p.Cut)})
	} else {
		o.sorted.add(c, key, p)
	}
}

// from returns the entries from a key on. Their keys are valid until the bag changes.
func (o ordered) from(c dataflow.Scope, key string) iter.Seq2[string, placed] {
	if o.tree == nil {
		return o.sorted.From(c, key)
	}
	return func(yield func(string, placed) bool) {
		o.tree.walk(c, o.tree.root(c).Page, key, func(x cell) bool {
			return yield(x.key, placed{x.weight, int(x.note)})
		})
	}
}
