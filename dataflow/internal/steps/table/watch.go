package table

import (
	"cmp"
	"slices"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/operator"
	"github.com/flyball-stream/flyball/dataflow/state"
)

// A server answers watchers as an observer of its tables, so a listing brings no evicted row back into memory.

// A rowList collects encoded rows.
type rowList struct {
	*server
	all           []operator.ServedRow
	size, largest int
	err           error
}

// observe returns the rows that f has added.
func (s *server) observe(f func(*rowList)) ([]operator.ServedRow, error) {
	l := rowList{server: s}
	err := s.backend.Observe(func() { f(&l) })
	return l.all, cmp.Or(err, l.err)
}

// add adds the row of a key, or its deletion.
func (l *rowList) add(key unsafe.Pointer, r row[string]) {
	var err error
	l.buf, err = l.keyCodec.Append(l.buf[:0], key)
	n := len(l.buf)
	data := append(append(make([]byte, 0, n+len(r.Value)), l.buf...), r.Value...)
	served := operator.ServedRow{Key: data[:n:n], Row: data[n:], IsDeleted: !r.There}
	l.all, l.err = append(l.all, served), cmp.Or(l.err, err)
	l.size, l.largest = l.size+served.Size(), max(l.largest, served.Size())
}

// encode returns a stored row, which may be nil.
func (l *rowList) encode(stored unsafe.Pointer) row[string] {
	if stored == nil {
		return row[string]{}
	}
	var err error
	l.buf, err = l.rowCodec.Append(l.buf[:0], stored)
	l.err = cmp.Or(l.err, err)
	return row[string]{string(l.buf), true}
}

// maxSection is the number of keys that a page reads at a time. It reads fewer of large rows.
const maxSection = 64

// Page implements [operator.Server]. A place is a key group, and the first mark of a [state.Section].
func (s *server) Page(groups []int, from uint64, limit int) (rows []operator.ServedRow, next uint64, err error) {
	i, _ := slices.BinarySearch(groups, int(from>>32))
	first := uint32(from)
	rows, err = s.observe(func(l *rowList) {
		for i < len(groups) && l.size < limit {
			g, keys := groups[i], 1
			if l.largest > 0 {
				keys = min(maxSection, 1+(limit-l.size)/l.largest)
			}
			section := state.SectionAt(first, keys, max(s.rows.GroupLen(g), s.sealed.GroupLen(g), s.open.GroupLen(g)))
			l.addSection(g, section)
			first = section.Last + 1
			if section.IsLast() {
				i++
			}
		}
	})
	if i < len(groups) {
		next = uint64(groups[i])<<32 | uint64(first)
	}
	return rows, next, err
}

// addSection adds the committed rows in a section of a key group.
func (l *rowList) addSection(group int, section state.Section) {
	has := func(t *state.Table, key unsafe.Pointer) bool {
		return t.Len() > 0 && t.Peek(key, l.hasher.Hash(key)) != nil
	}
	l.sealed.ScanSection(group, section, func(key, earlier unsafe.Pointer) {
		if r := *(*row[string])(earlier); r.There {
			l.add(key, r)
		}
	})
	l.open.ScanSection(group, section, func(key, earlier unsafe.Pointer) {
		if r := *(*row[string])(earlier); r.There && !has(l.sealed, key) {
			l.add(key, r)
		}
	})
	l.rows.ScanSection(group, section, func(key, stored unsafe.Pointer) {
		if !has(l.sealed, key) && !has(l.open, key) {
			l.add(key, l.encode(stored))
		}
	})
}

// Changes implements [operator.Server].
func (s *server) Changes(limit int) (rows []operator.ServedRow, ok bool, err error) {
	if n := s.sealed.Len(); n > 1 && n*operator.ServedRowOverhead > limit {
		return nil, false, nil
	}
	ok = true
	rows, err = s.observe(func(l *rowList) {
		s.sealed.Range(func(key, committed unsafe.Pointer) bool {
			l.addChange(key, s.hasher.Hash(key), committed)
			ok = len(l.all) <= 1 || l.size <= limit
			return ok
		})
	})
	if !ok {
		rows = nil
	}
	return rows, ok, err
}

// ChangesOf implements [operator.Server]. Its rows have the keys as they were passed.
func (s *server) ChangesOf(keys []operator.ServedKey) ([]operator.ServedRow, error) {
	if s.sealed.Len() == 0 {
		return nil, nil
	}
	key := s.in.Key.New()
	return s.observe(func(l *rowList) {
		for _, k := range keys {
			s.in.Key.Zero(key)
			if _, err := s.keyCodec.Decode(k.Data, key); err != nil {
				l.err = err
				return
			}
			if committed := s.sealed.Peek(key, k.Hash); committed != nil && l.addChange(key, k.Hash, committed) {
				l.all[len(l.all)-1].Key = k.Data
			}
		}
	})
}

// addChange adds the row that a key had at the latest barrier, unless that is the committed one.
func (l *rowList) addChange(key unsafe.Pointer, hash uint64, committed unsafe.Pointer) (isAdded bool) {
	var r row[string]
	if earlier := l.open.Peek(key, hash); earlier != nil {
		r = *(*row[string])(earlier)
	} else {
		r = l.encode(l.rows.Peek(key, hash))
	}
	if r == *(*row[string])(committed) {
		return false
	}
	l.add(key, r)
	return true
}
