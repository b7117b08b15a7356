package state

import (
	"cmp"
	"errors"
	"fmt"
	"unsafe"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// An encodeError says that an entry of a table could not be encoded.
type encodeError struct {
	step, state string
	err         error
}

func (e encodeError) Error() string {
	return fmt.Sprintf("step %q: save state %q: %v", e.step, e.state, e.err)
}

func (e encodeError) Unwrap() error { return e.err }

// restore fills the table from a checkpoint.
func (t *Table) restore(from Restore) (err error) {
	defer CatchRead(&err)
	stored, ok := from.Schema(t.name)
	if !ok {
		return nil
	}
	if err := t.checkStored(stored); err != nil {
		return err
	}

	value := t.value
	if t.schemaChanged = stored.Value != t.schema.Value; t.schemaChanged {
		schema, err := codec.ParseSchema(stored.Value)
		if err == nil {
			value, err = value.Reader(schema)
		}
		if err != nil {
			return fmt.Errorf("its value: %w", err)
		}
	}
	if t.b.cfg.Refused != nil { // the backend only checks, see Config.Refused
		return nil
	}
	value, end := t.beginLoading(value)
	defer end()

	var last *group
	err = from.Each(t.name, func(s Stored) error {
		if s.Group >= len(t.groups) || t.groups[s.Group] == nil { // a group of another subtask
			return nil
		}
		if g := t.groups[s.Group]; g != last {
			t.trim(last)
			last = g
		}
		if err := t.load(s, value, t.passesOn(len(s.Data))); err != nil {
			return fmt.Errorf("restore key group %d: %w", s.Group, err)
		}
		return nil
	})
	t.trim(last)
	if err != nil {
		return err
	}
	return t.b.endLoading()
}

// endLoading is called after the last block. It returns an error if entries that do not fit into memory could not be
// evicted.
func (b *Backend) endLoading() error {
	b.switchLoading(nil, nil)
	return b.loadErr()
}

func (b *Backend) loadErr() error {
	if b.cfg.Disk == nil {
		return nil
	}
	return cmp.Or(b.spill.err, b.err)
}

// beginLoading returns the codec with which load must decode values, given the codec of the stored values. End must be
// called after the last load.
func (t *Table) beginLoading(value *codec.Untyped) (decoder *codec.Untyped, end func()) {
	if t.valueShape == nil {
		return value, func() {}
	}
	t.decodedValue = t.valueType.New()
	return value.Sharing(), func() { t.decodedValue = nil }
}

// trim makes a restored group smaller if it has too much memory. That happens if its blocks had deletions, or some keys
// more than once. The group may be nil.
func (t *Table) trim(g *group) {
	switch {
	case g == nil:
	case g.len() > g.live+g.live/8:
		t.rebuild(g, g.live+g.live/8)
	case g.index.room() > 2*g.live+usedSlots:
		t.reindex(g, g.live+g.live/8)
	}
}

// checkStored returns an error if the keys or the meaning of stored entries have changed, so that the entries would not
// be found or would be misunderstood.
func (t *Table) checkStored(stored Schema) error {
	if err := compareMeaning(stored.Meaning, t.meaning); err != nil {
		return err
	}
	key, err := codec.ParseSchema(stored.Key)
	if err != nil {
		return fmt.Errorf("its key: %w", err)
	}
	if diff := key.Difference(t.key.Schema()); diff != "" {
		return fmt.Errorf("its key has changed: %s; the keys of stored entries must stay as they are", diff)
	}
	return nil
}

// load reads a block into its group, in memory or on the disk.
func (t *Table) load(s Stored, value *codec.Untyped, toDisk bool) error {
	g := t.groups[s.Group]
	for len(g.runs) <= s.Run {
		g.runs = append(g.runs, run{tier: restoredTier})
	}
	g.runs[s.Run].bytes += len(s.Data)
	if len(s.Data) == 0 {
		return errors.New("a block is empty")
	}
	t.b.switchLoading(t, g)
	// The manifest has the number of entries, so the index gets its size at once and need not grow during the restore.
	if g.len() == 0 && !toDisk {
		t.reserve(g, s.Entries-g.evicted())
	}

	var n int
	var err error
	switch version := s.Data[0]; version {
	case 1: // keep this case when you add a version
		if toDisk {
			n, err = t.passOn(g, s.Data[1:])
		} else {
			n, err = t.loadEntries(g, s.Data[1:], value)
		}
	default:
		err = fmt.Errorf("a block has format version %d, and this release reads up to %d; restore with the release "+
			"that wrote it", version, blockVersion)
	}
	if err != nil {
		return err
	}
	t.putSize.add(n, len(s.Data))
	return t.b.loadErr()
}

// loadEntries reads the entries of a block of version 1 and returns their number.
func (t *Table) loadEntries(g *group, data []byte, value *codec.Untyped) (n int, err error) {
	for ; len(data) > 0; n++ {
		if data, err = t.loadEntry(g, data, value); err != nil {
			return n, err
		}
	}
	return n, nil
}

func (t *Table) loadEntry(g *group, data []byte, value *codec.Untyped) ([]byte, error) {
	kind := data[0]
	if kind != kindPut && kind != kindDelete {
		return nil, fmt.Errorf("unknown kind of entry %q", kind)
	}
	pos, rest, err := t.readKey(g, data[1:], kind == kindDelete)
	if err != nil || kind == kindDelete {
		return rest, err
	}
	rest, err = t.decodeValue(g, pos, rest, value, t.decodedValue)
	if t.spills {
		t.measureEntry(g, g.entry(pos))
	}
	return rest, err
}

// decodeValue decodes the value at the beginning of data into the entry at pos, and returns the data behind it. A table
// with shapes decodes it into scratch first.
func (t *Table) decodeValue(
	g *group, pos int, data []byte, value *codec.Untyped, scratch unsafe.Pointer,
) (rest []byte, err error) {
	if t.valueShape == nil {
		return value.Decode(data, g.value(pos))
	}
	if rest, err = value.Decode(data, scratch); err == nil {
		t.store(g, g.value(pos), scratch)
	}
	return rest, err
}

var errMoved = errors.New("the key hashes to another key group than it did")

// readKey decodes the key at the beginning of data, and returns the data behind it. It also returns the position of the
// key's entry, which it creates if there is none. If deleted is true, it removes the entry instead.
func (t *Table) readKey(g *group, data []byte, deleted bool) (pos int, rest []byte, err error) {
	key := t.decodedKey
	lowHash, rest, err := t.decodeKey(g, data, key)
	if err != nil {
		return 0, nil, err
	}
	if t.spills {
		t.makeRoomToLoad(g)
	}

	pos = t.findLoaded(g, key, lowHash)
	if deleted {
		if pos >= 0 {
			t.remove(g, pos, lowHash)
		}
		return 0, rest, nil
	}
	if pos < 0 {
		pos = t.insert(g, key, lowHash)
	}

	*g.meta(pos) = meta{epochRestored, epochRestored | flagLive | flagStored}
	return pos, rest, nil
}

// decodeKey decodes a key of the group, and returns the low half of its hash and the data behind it.
func (t *Table) decodeKey(g *group, data []byte, key unsafe.Pointer) (lowHash uint32, rest []byte, err error) {
	t.keyType.Zero(key)
	if rest, err = t.keyDecoder.Decode(data, key); err != nil {
		return 0, nil, err
	}
	hash := t.hash(key)
	if GroupOf(hash, t.totalGroups) != g.number {
		return 0, nil, errMoved
	}
	return uint32(hash), rest, nil
}

// findLoaded is find for a key that a block replaces or deletes. It removes the key's entry if that is on the disk.
func (t *Table) findLoaded(g *group, key unsafe.Pointer, lowHash uint32) int {
	pos := t.find(g, key, lowHash)
	if pos < 0 && g.mayHave(lowHash) {
		if e, ok := t.findCold(g, key, lowHash); ok {
			t.drop(g, &e)
			t.live--
		}
	}
	return pos
}
