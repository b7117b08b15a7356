package keep

import (
	"regexp"
	"slices"
	"strings"
)

// An openness says how far the order of rows that tie can change a value.
type openness int

const (
	determined openness = iota
	permuted            // its elements may have another order
	open
)

// A leeway says what a query leaves open.
type leeway struct {
	columns map[string]openness // by name
	// With areRowsOpen, other rows may be chosen. With isCountOpen, even their number may differ.
	areRowsOpen, isCountOpen bool
}

var ofElements = regexp.MustCompile(`^((string|array|jsonb?)_agg|array)\($`)

// A block is a SELECT, in the tokens from that keyword up to end.
type block struct {
	start, listEnd, end int
	depth               int
	items               []int // the first token of each item of its list, and listEnd + 1
}

// leewayOf follows each choice among rows that tie to the columns of a query, as the server prints that. It goes by the
// names of columns, so it may take too much for open. IsOpen reports whether a token calls a function with a choice.
func leewayOf(query string, isOpen func(word string) bool) leeway {
	t := scan(query)
	blocks := blocksOf(t)
	l := leeway{columns: map[string]openness{}}
	for before := -1; before != l.weight(); {
		before = l.weight()
		for i := range t {
			switch word, name := t.word(i), lastPart(t.at(i)); {
			case t.isChoice(i) && t.choosesRows(i):
				l.chooseRows(t, blocks, i)
			case t.isChoice(i) && ofElements.MatchString(word):
				l.spread(t, blocks, i, permuted)
			case t.isChoice(i), isOpen(word):
				l.spread(t, blocks, i, open)
			case t.at(i) == "*" && t.at(i-1) == "." && len(l.columns) > 0:
				l.spread(t, blocks, i, open)
			case l.columns[name] != determined && t.at(i-1) != "AS" && t.at(i+1) != "(":
				l.spread(t, blocks, i, l.columns[name])
			}
		}
	}
	return l
}

func (l *leeway) weight() (sum int) {
	for _, o := range l.columns {
		sum += int(o)
	}
	return sum
}

// chooseRows handles a LIMIT or the like at token i.
func (l *leeway) chooseRows(t tokens, blocks []block, i int) {
	switch b, ok := innermost(blocks, i); {
	case !ok || b.depth == 0:
		l.areRowsOpen = true
	default:
		l.spread(t, blocks, b.start-1, open) // as a value of the query around it
	}
}

// spread takes the openness of the value at token i to the columns that depend on it.
func (l *leeway) spread(t tokens, blocks []block, i int, o openness) {
	b, ok := innermost(blocks, i)
	if !ok || i >= b.listEnd || t.at(b.start+1) == "DISTINCT" || slices.ContainsFunc(t, isSetOperation) {
		if !ok || b.depth > 0 || !t.isInFinalOrder(b, i) {
			l.areRowsOpen, l.isCountOpen = true, true
		}
		return
	}
	k, _ := slices.BinarySearch(b.items, i+1)
	first, last := b.items[k-1], b.items[k]-2
	name, end := lastPart(t.at(last)), last
	if t.at(last-1) == "AS" {
		end -= 2
	}
	if i != first || t.endOfValue(i) != end {
		o = open
	}
	l.columns[name] = max(l.columns[name], o)

	outer, ok := innermost(blocks, b.start-1)
	switch {
	case b.depth == 0:
	case ok && b.start < outer.listEnd:
		l.spread(t, blocks, b.start-1, o)
	case !t.isRelation(b):
		l.areRowsOpen, l.isCountOpen = true, true
	}
}

func isSetOperation(token string) bool {
	return slices.Contains([]string{"UNION", "INTERSECT", "EXCEPT"}, strings.TrimSpace(token))
}

// endOfValue returns the last token of the name, call or subquery that begins at i.
func (t tokens) endOfValue(i int) int {
	if t.at(i+1) == "(" && t.at(i) != "(" {
		i++
	}
	for depth := 0; i < len(t); i++ {
		if depth += t.nesting(i); depth == 0 {
			break
		}
	}
	return i
}

func (t tokens) nesting(i int) int { return map[string]int{"(": 1, "[": 1, ")": -1, "]": -1}[t.at(i)] }

// isRelation reports whether a block is in FROM or WITH, and its columns keep their names.
func (t tokens) isRelation(b block) bool {
	if t.at(b.start-2) == "AS" || t.at(b.start-2) == "MATERIALIZED" {
		return t.at(b.start-3) != ")" && t.at(b.start-4) != ")"
	}
	return alias.MatchString(t.at(b.end+1)) && t.at(b.end+2) != "("
}

// isInFinalOrder reports whether token i is in the ORDER BY of a block. By itself that chooses no rows.
func (t tokens) isInFinalOrder(b block, i int) bool {
	for j, depth := b.listEnd, 0; j < i; j++ {
		if depth += t.nesting(j); depth == 0 && t.at(j) == "ORDER" {
			return true
		}
	}
	return false
}

func innermost(blocks []block, i int) (found block, ok bool) {
	for _, b := range blocks {
		if b.start <= i && i < b.end {
			found, ok = b, true
		}
	}
	return found, ok
}

// blocksOf returns the blocks of a query in the order of their beginnings.
func blocksOf(t tokens) (all []block) {
	depth := 0
	for i := range t {
		depth += t.nesting(i)
		if t.at(i) != "SELECT" {
			continue
		}
		b := block{start: i, listEnd: -1, depth: depth, items: []int{i + 1}}
		inner := 0
		for b.end = i + 1; b.end < len(t); b.end++ {
			if inner += t.nesting(b.end); inner < 0 {
				break
			}
			switch word := t.at(b.end); {
			case inner > 0 || b.listEnd >= 0:
			case word == ",":
				b.items = append(b.items, b.end+1)
			case word == "FROM" && t.at(b.end-1) != "DISTINCT", word == "WHERE":
				b.listEnd = b.end
			}
		}
		if b.listEnd < 0 {
			b.listEnd = b.end
		}
		b.items = append(b.items, b.listEnd+1)
		all = append(all, b)
	}
	return all
}

var nameParts = regexp.MustCompile(`"(?:[^"]|"")*"|[^."]+`)

// lastPart returns the last part of a name, without quotes.
func lastPart(name string) string {
	parts := nameParts.FindAllString(name, -1)
	if len(parts) == 0 {
		return ""
	}
	last := parts[len(parts)-1]
	if strings.HasPrefix(last, `"`) {
		return strings.ReplaceAll(last[1:len(last)-1], `""`, `"`)
	}
	return last
}
