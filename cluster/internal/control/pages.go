package control

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
)

// bbolt trusts its file. A damaged page makes it panic, read beyond its mapping, follow a cycle until memory ends, or
// hand out a page that is in use, and its own Tx.Check does the first three in a goroutine that no caller can guard. If
// the newer of its two meta pages is damaged, it silently goes back by one transaction, which may be a vote. So the
// structure of the file is checked here before bbolt opens it.

// The file format of bbolt, version 2. Numbers are in the byte order of the machine.
const (
	boltMagic    = 0xED0CDAED
	pageHeader   = 16 // id, flags, count, overflow
	metaBytes    = 64 // magic, version, page size, flags, root, sequence, free list, pages, transaction, checksum
	elementBytes = 16
	bucketHeader = 16 // root page or 0, sequence; then the page of an inline bucket

	branchPage   = 0x01
	leafPage     = 0x02
	freelistPage = 0x10
	bucketFlag   = 0x01   // of the element of a leaf
	longFreelist = 0xFFFF // as the count of a free list: the first element has the count
)

var native = binary.NativeEndian

// A boltFile is the content of a file whose pages are being checked.
type boltFile struct {
	data     []byte
	pageSize uint64
	seen     []bool // by page
}

// checkPages returns an error unless data is a file of bbolt in which each page is either free or in the tree, once,
// and all keys are in order.
func checkPages(data []byte) error {
	meta, err := latestMeta(data)
	if err != nil {
		return err
	}
	f, pages := boltFile{data: data, pageSize: uint64(native.Uint32(meta[8:]))}, native.Uint64(meta[40:])
	if pages < 2 || pages > uint64(len(data))/f.pageSize {
		return fmt.Errorf("it has %d bytes, too few for its %d pages", len(data), pages)
	}
	f.seen = make([]bool, pages)
	f.seen[0], f.seen[1] = true, true
	if err := f.checkFreelist(native.Uint64(meta[32:])); err != nil {
		return err
	}
	if err := f.checkTree(native.Uint64(meta[16:]), nil, nil, true); err != nil {
		return err
	}
	if id := slices.Index(f.seen, false); id >= 0 {
		return fmt.Errorf("page %d is neither free nor in use", id)
	}
	return nil
}

// latestMeta returns the meta record of the latest transaction. Both records must be whole: each lies within a sector,
// so a power cut does not tear it.
func latestMeta(data []byte) (latest []byte, err error) {
	at := uint64(0)
	for page := range 2 {
		if at+pageHeader+metaBytes > uint64(len(data)) {
			return nil, fmt.Errorf("it has only %d bytes", len(data))
		}
		meta, sum := data[at+pageHeader:][:metaBytes], fnv.New64a()
		_, _ = sum.Write(meta[:metaBytes-8]) // a hash accepts every write
		if native.Uint32(meta) != boltMagic || native.Uint64(meta[metaBytes-8:]) != sum.Sum64() {
			return nil, fmt.Errorf("meta page %d does not match its checksum", page)
		}
		if latest == nil || native.Uint64(meta[48:]) > native.Uint64(latest[48:]) {
			latest = meta
		}
		at = uint64(native.Uint32(meta[8:]))
	}
	return latest, nil
}

// claim marks a page as seen.
func (f *boltFile) claim(id uint64) error {
	if id >= uint64(len(f.seen)) || f.seen[id] {
		return fmt.Errorf("page %d is beyond the end, or is used twice", id)
	}
	f.seen[id] = true
	return nil
}

// page claims a page with its overflow, and returns their bytes.
func (f *boltFile) page(id uint64) ([]byte, error) {
	if err := f.claim(id); err != nil {
		return nil, err
	}
	p := f.data[id*f.pageSize:]
	if native.Uint64(p) != id {
		return nil, fmt.Errorf("page %d has the number of another one", id)
	}
	overflow := uint64(native.Uint32(p[12:]))
	for i := range overflow {
		if err := f.claim(id + 1 + i); err != nil {
			return nil, err
		}
	}
	return p[:(1+overflow)*f.pageSize], nil
}

func (f *boltFile) checkFreelist(id uint64) error {
	p, err := f.page(id)
	if err != nil {
		return err
	}
	ids, count := p[pageHeader:], uint64(native.Uint16(p[10:]))
	if count == longFreelist {
		ids, count = ids[8:], native.Uint64(ids)
	}
	if native.Uint16(p[8:]) != freelistPage || count > uint64(len(ids))/8 {
		return fmt.Errorf("page %d is no list of free pages", id)
	}
	for i := range count {
		if err := f.claim(native.Uint64(ids[8*i:])); err != nil {
			return err
		}
	}
	return nil
}

// checkTree checks the tree below a page. Its first key must be first, and all must be less than limit; nil stands for
// any key. The leaves of the top tree have buckets, and no others have.
func (f *boltFile) checkTree(id uint64, first, limit []byte, isTop bool) error {
	p, err := f.page(id)
	if err != nil {
		return err
	}
	all, err := readElements(p, isTop)
	if err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	if first != nil && (len(all) == 0 || !bytes.Equal(all[0].key, first)) ||
		limit != nil && len(all) > 0 && bytes.Compare(all[len(all)-1].key, limit) >= 0 {
		return fmt.Errorf("page %d has other keys than its parent says", id)
	}

	for i, e := range all {
		switch {
		case native.Uint16(p[8:]) == branchPage && i+1 < len(all):
			err = f.checkTree(e.child, e.key, all[i+1].key, isTop)
		case native.Uint16(p[8:]) == branchPage:
			err = f.checkTree(e.child, e.key, limit, isTop)
		case isTop:
			err = f.checkBucket(e.value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *boltFile) checkBucket(b []byte) error {
	if len(b) >= bucketHeader && native.Uint64(b) != 0 {
		return f.checkTree(native.Uint64(b), nil, nil, false)
	}
	if len(b) < bucketHeader+pageHeader || native.Uint16(b[bucketHeader+8:]) != leafPage {
		return errors.New("a bucket has no page")
	}
	_, err := readElements(b[bucketHeader:], false)
	return err
}

// An element is a key with its value on a leaf, or with its page on a branch.
type element struct {
	key, value []byte
	child      uint64
}

// readElements returns the elements of a branch or leaf.
func readElements(p []byte, hasBuckets bool) (all []element, err error) {
	kind, count := native.Uint16(p[8:]), uint64(native.Uint16(p[10:]))
	if kind != leafPage && (kind != branchPage || count == 0) || pageHeader+count*elementBytes > uint64(len(p)) {
		return nil, errors.New("it is neither a branch nor a leaf")
	}
	for i := range count {
		rest, e := p[pageHeader+i*elementBytes:], element{}
		field := func(n int) uint64 { return uint64(native.Uint32(rest[4*n:])) }
		at, keyBytes, valueBytes := field(1), field(2), field(3)
		if kind == branchPage {
			at, keyBytes, valueBytes, e.child = field(0), field(1), 0, native.Uint64(rest[8:])
		} else if (field(0)&bucketFlag != 0) != hasBuckets {
			return nil, fmt.Errorf("element %d is of the wrong kind", i)
		}
		if keyBytes == 0 || at+keyBytes+valueBytes > uint64(len(rest)) {
			return nil, fmt.Errorf("element %d lies outside its page", i)
		}
		e.key, e.value = rest[at:][:keyBytes], rest[at+keyBytes:][:valueBytes]
		if i > 0 && bytes.Compare(all[i-1].key, e.key) >= 0 {
			return nil, fmt.Errorf("element %d is out of order", i)
		}
		all = append(all, e)
	}
	return all, nil
}
