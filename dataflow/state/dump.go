package state

import (
	"fmt"
	"maps"
	"slices"

	"github.com/flyball-stream/flyball/dataflow/codec"
)

// Dump calls f with the key and the value of each entry of a stored state, as JSON; see [codec.Schema.AppendJSON]. It
// needs only the stored schemas, and memory for one key group. From must yield the blocks group by group.
func Dump(from Restore, name string, f func(key, value []byte) error) (err error) {
	stored, _ := from.Schema(name)
	d := dumper{entries: map[string][]byte{}, yield: f}
	if d.key, err = codec.ParseSchema(stored.Key); err != nil {
		return err
	}
	if d.value, err = codec.ParseSchema(stored.Value); err != nil {
		return err
	}
	if err := from.Each(name, d.read); err != nil {
		return err
	}
	return d.flush()
}

type dumper struct {
	key, value codec.Schema
	group      int
	entries    map[string][]byte // of group, as JSON
	yield      func(key, value []byte) error
}

// read applies a block to the entries of its key group.
func (d *dumper) read(s Stored) error {
	if s.Group != d.group {
		if err := d.flush(); err != nil {
			return err
		}
		d.group = s.Group
	}
	if len(s.Data) == 0 || s.Data[0] != 1 {
		return fmt.Errorf("key group %d: a block has an unknown format; use the release that wrote it", s.Group)
	}
	for data := s.Data[1:]; len(data) > 0; {
		key, rest, err := d.key.AppendJSON(nil, data[1:])
		switch {
		case err != nil:
		case data[0] == kindPut:
			d.entries[string(key)], rest, err = d.value.AppendJSON(nil, rest)
		case data[0] == kindDelete:
			delete(d.entries, string(key))
		default:
			err = fmt.Errorf("unknown kind of entry %q", data[0])
		}
		if err != nil {
			return fmt.Errorf("key group %d: %w", s.Group, err)
		}
		data = rest
	}
	return nil
}

func (d *dumper) flush() error {
	defer clear(d.entries)
	for _, key := range slices.Sorted(maps.Keys(d.entries)) {
		if err := d.yield([]byte(key), d.entries[key]); err != nil {
			return err
		}
	}
	return nil
}
