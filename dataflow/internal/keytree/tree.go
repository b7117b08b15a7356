// Package keytree keeps a sorted set of strings as a B+ tree whose nodes are entries of a table, so that most of a
// large set can be on a disk.
package keytree

import "slices"

// Nodes stores the nodes of a tree by their numbers.
type Nodes interface {
	// Get returns a zero Node if there is none.
	Get(number int64) Node
	Put(number int64, n Node)
	Delete(number int64)
}

// root is the number of the root. An empty tree has no node.
const root = 0

// A Tree changes and reads a set. It has no state between calls, so Nodes may store another set each time.
//
// Nodes are removed when they are empty, and are never merged. So a tree has at most a few nodes for each key.
type Tree struct {
	Nodes     Nodes
	NodeBytes int // above which a node is split

	path []level // from the root to a leaf
}

// A level is a node on the way to a key, with the key's floor in it.
type level struct {
	Node
	number int64
	floor  entry
}

// Len returns the number of keys.
func (t *Tree) Len() int { return int(t.Nodes.Get(root).Count) }

// descend sets the path for a key, and reports whether the set has the key.
func (t *Tree) descend(key string) bool {
	t.path = t.path[:0]
	for number := int64(root); ; {
		n := t.Nodes.Get(number)
		e := n.floor(key)
		t.path = append(t.path, level{n, number, e})
		if !n.IsInner {
			return e.has(key)
		}
		number = e.child
	}
}

// Add adds a key, unless the set has it.
func (t *Tree) Add(key string) {
	if t.descend(key) {
		return
	}
	top := &t.path[0]
	ascends := !slices.ContainsFunc(t.path, func(l level) bool { return l.floor.to < len(l.Entries) })
	for i, added := len(t.path)-1, encode(key, 0); added != ""; i-- {
		l := &t.path[i]
		l.Entries, added = l.Entries[:l.floor.to]+added+l.Entries[l.floor.to:], ""
		if middle := l.middle(t.NodeBytes, ascends); middle > 0 {
			added = t.addNode(Node{Entries: l.Entries[middle:], IsInner: l.IsInner})
			l.Entries = l.Entries[:middle]
		}
		if i > 0 {
			t.Nodes.Put(l.number, l.Node)
		} else if added != "" {
			l.Entries, l.IsInner, added = t.addNode(Node{Entries: l.Entries, IsInner: l.IsInner})+added, true, ""
		}
	}
	top.Count++
	t.Nodes.Put(root, top.Node)
}

// addNode stores a new node, and returns the entry for its parent.
func (t *Tree) addNode(n Node) string {
	top := &t.path[0]
	top.Last++
	t.Nodes.Put(top.Last, n)
	return encode(n.at(0).key, top.Last)
}

// Remove removes a key, if the set has it.
func (t *Tree) Remove(key string) {
	if !t.descend(key) {
		return
	}
	for i, l := range slices.Backward(t.path) {
		l.Entries = l.Entries[:l.floor.from] + l.Entries[l.floor.to:]
		if l.Entries == "" {
			t.Nodes.Delete(l.number)
			continue
		}
		t.path[i] = l
		if i > 0 {
			t.Nodes.Put(l.number, l.Node)
		}
		t.path[0].Count--
		t.Nodes.Put(root, t.path[0].Node)
		return
	}
}

// A Cursor is a position between the keys of a set, and a direction. The zero Cursor is before the first key.
type Cursor struct {
	Key      string // the position is before this key
	AtEnd    bool   // the position is behind all keys instead; only with Backward
	Backward bool
}

// Next appends the next few keys in the cursor's direction to an empty list, and moves the cursor over them. It
// appends none only at the end of the set. The set may change between calls.
func (t *Tree) Next(c *Cursor, keys []string) []string {
	keys = t.collect(root, c, keys)
	switch {
	case len(keys) == 0:
	case c.Backward:
		slices.Reverse(keys)
		c.Key, c.AtEnd = keys[len(keys)-1], false
	default:
		c.Key = keys[len(keys)-1] + "\x00"
	}
	return keys
}

// collect appends, in ascending order, the keys ahead of the cursor from the nearest leaf below a node that has any.
func (t *Tree) collect(number int64, c *Cursor, keys []string) []string {
	n := t.Nodes.Get(number)
	if !n.IsInner {
		for e := (entry{}); e.to < len(n.Entries); {
			if e = n.at(e.to); c.Backward == (c.AtEnd || e.key < c.Key) {
				keys = append(keys, e.key)
			}
		}
		return keys
	}

	e := n.floor(c.Key)
	if c.AtEnd {
		e = n.before(len(n.Entries))
	}
	for {
		switch keys = t.collect(e.child, c, keys); {
		case len(keys) > 0, c.Backward && e.from == 0, !c.Backward && e.to == len(n.Entries):
			return keys
		case c.Backward:
			e = n.before(e.from)
		default:
			e = n.at(e.to)
		}
	}
}
