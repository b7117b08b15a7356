package steps

import (
	"encoding/binary"
	"slices"
	"strings"
)

// A page is a node of a [tree]. It is a stored format: a byte with its height above the leaves, and then cells in the
// order of their keys. A cell is a uvarint with the length of its key, the key, and two varints.
type page []byte

// firstCell is the offset of a page's first cell.
const firstCell = 1

// A cell of a leaf has a key, its weight, and a note for the tree's user. In other pages the note is the number of a
// child, the weight is the sum of all its leaves, and the key is a lower bound of their keys; the first child also
// takes all lesser keys.
type cell struct {
	key          string
	weight, note int64
}

func (x cell) appendTo(b []byte) []byte {
	b = append(binary.AppendUvarint(b, uint64(len(x.key))), x.key...)
	return binary.AppendVarint(binary.AppendVarint(b, x.weight), x.note)
}

func (p page) isLeaf() bool  { return p[0] == 0 }
func (p page) isEmpty() bool { return len(p) <= firstCell }

// key returns the key of the cell at an offset, and the offset of its weight. The key shares the page's memory.
func (p page) key(at int) (key string, end int) {
	n, at := p.uvarint(at)
	end = at + int(n)
	return text(p[at:end]), end
}

// cell returns the cell at an offset, and the offset of the next.
func (p page) cell(at int) (x cell, end int) {
	key, at := p.key(at)
	weight, at := p.uvarint(at)
	note, at := p.uvarint(at)
	return cell{key, unzigzag(weight), unzigzag(note)}, at
}

// uvarint returns the number at an offset, and the offset behind it. Unlike [binary.Uvarint], it is inlined.
func (p page) uvarint(at int) (n uint64, end int) {
	for shift := 0; ; shift += 7 {
		n |= uint64(p[at]&0x7f) << (shift & 63)
		if at++; p[at-1] < 0x80 {
			return n, at
		}
	}
}

// unzigzag converts the uvarint reading of a varint to its signed value.
func unzigzag(n uint64) int64 { return int64(n>>1) ^ -int64(n&1) }

// skip returns the offset behind a varint.
func (p page) skip(at int) int {
	for p[at] >= 0x80 {
		at++
	}
	return at + 1
}

// find returns the offset at which a key belongs: in a leaf at the first cell that is not less, and in other pages
// at the child's cell.
func (p page) find(key string) (at int) {
	previous := firstCell
	for at = firstCell; at < len(p); {
		n, start := p.uvarint(at)
		end := start + int(n)
		if order := strings.Compare(text(p[start:end]), key); order >= 0 && (at > firstCell || p.isLeaf()) {
			if order == 0 {
				return at
			}
			break
		}
		previous, at = at, p.skip(p.skip(end))
	}
	if p.isLeaf() {
		return at
	}
	return previous
}

// weight returns the weight of the cells before an offset.
func (p page) weight(end int) (sum int64) {
	for at := firstCell; at < end; {
		var x cell
		x, at = p.cell(at)
		sum += x.weight
	}
	return sum
}

// replace replaces p[at:end], in place if the page has room and does not waste it. A page with one cell gets no spare
// room, because most of those never get a second.
func (p page) replace(at, end int, cells []byte) page {
	size := len(p) - (end - at) + len(cells)
	if size <= cap(p) && size > cap(p)/4 {
		return slices.Replace(p, at, end, cells...)
	}
	if size > firstCell+len(cells) {
		size += min(size/2, pageSize/4)
	}
	return append(append(append(make(page, 0, size), p[:at]...), cells...), p[end:]...)
}

// pageSize is the size above which a page is split. A change scans half a page on each level, and a checkpoint writes
// whole pages.
const pageSize = 768

// split returns the halves of a page and a key between them. Right is nil if the page must stay whole. Above the leaves
// each half has at least two cells, which bounds the height of a tree with long keys.
func (p page) split() (left, right page, between string) {
	if len(p) <= pageSize {
		return p, nil, ""
	}
	offsets := make([]int, 0, 128)
	for at := firstCell; at < len(p); _, at = p.cell(at) {
		offsets = append(offsets, at)
	}
	half := len(offsets) / 2
	if half < 1 || half < 2 && !p.isLeaf() {
		return p, nil, ""
	}
	between, _ = p.key(offsets[half])
	if p.isLeaf() {
		last, _ := p.key(offsets[half-1])
		common := 0
		for common < len(last) && last[common] == between[common] {
			common++
		}
		between = between[:common+1]
	}
	return slices.Clone(p[:offsets[half]]), slices.Concat(p[:firstCell], p[offsets[half]:]), between
}
