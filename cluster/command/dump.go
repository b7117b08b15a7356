package command

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/flyball-stream/flyball/actors/restore"
	"github.com/flyball-stream/flyball/actors/snapshot"
	keyed "github.com/flyball-stream/flyball/dataflow/state"
)

type dumpFlags struct {
	Key string `help:"print only the entries of this key, given as JSON"`
}

// dumpCheckpoint prints the state of a step as JSON lines. It changes nothing in the state directory.
func (a *app) dumpCheckpoint(ctx context.Context, cmd *cli.Command) (err error) {
	var id uint64 // 0 for the latest
	if text := cmd.Args().First(); text != "latest" {
		id, err = checkpointID(text)
	}
	if err = cmp.Or(err, a.needCheckpoints()); err != nil {
		return err
	}
	if key := a.dumpFlags.Key; key != "" && !json.Valid([]byte(key)) {
		return usagef(`-key %s: want JSON, such as 7, '"a"' or '{"Shop":"a"}'`, key)
	}
	dump := func(r *restore.Restored) error { return a.dumpStep(ctx, r, cmd.Args().Get(1)) }
	if a.inBucket() {
		return a.withDownload(ctx, id, func(s *snapshot.Store, id uint64) error { return viewState(s, id, dump) })
	}
	return a.viewCheckpoint(id, dump)
}

// viewCheckpoint lets f read the state in a checkpoint, or in the latest for 0. It changes nothing in the state
// directory.
func (a *app) viewCheckpoint(id uint64, f func(*restore.Restored) error) (err error) {
	dir := a.settings.State
	owner, err := snapshot.Owner(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return noCheckpoints(dir)
	} else if err != nil {
		return fmt.Errorf("open state directory %s: %w", dir, err)
	}
	s, err := snapshot.View(snapshot.Config{Dir: dir, Flow: owner.Flow, Logger: a.logger()})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()

	if id == 0 {
		for _, e := range s.List() {
			id = max(id, e.ID)
		}
		if id == 0 {
			return noCheckpoints(dir)
		}
		if err := s.LogDamage(); err != nil {
			a.logger().Warn("the latest commits are lost; this is the state before them", "checkpoint", id, "err", err)
		}
	}
	return viewState(s, id, f)
}

// viewState lets f read the state in a checkpoint of a store.
func viewState(s *snapshot.Store, id uint64, f func(*restore.Restored) error) error {
	m, err := s.Load(id)
	if err != nil {
		return err
	}
	if m.Final {
		return fmt.Errorf("checkpoint %d has no state, because the input had ended; name an earlier one", m.ID)
	}
	r := &restore.Restored{Manifest: m, Store: s, Runs: snapshot.RunsOf(m)}
	r.Elsewhere = func(snapshot.Ref) ([]byte, error) {
		return nil, errors.New("a part of it is in the state directory of another node")
	}
	return f(r)
}

func (a *app) dumpStep(ctx context.Context, r *restore.Restored, step string) error {
	m, states := r.Manifest, map[string][]string{} // by step
	for _, t := range m.Tasks {
		for _, st := range t.States {
			states[st.Step] = append(states[st.Step], st.State)
		}
	}
	if states[step] == nil {
		return fmt.Errorf("checkpoint %d has no state of step %q; want one of %q", m.ID, step,
			slices.Sorted(maps.Keys(states)))
	}

	stored, out := r.Step(step, keyed.AllGroups(m.KeyGroups)), bufio.NewWriter(a.Stdout)
	wanted, printed := parseJSON([]byte(a.dumpFlags.Key)), false
	for _, name := range slices.Compact(slices.Sorted(slices.Values(states[step]))) {
		quoted, _ := json.Marshal(name)
		err := keyed.Dump(stored, name, func(key, value []byte) (err error) {
			owner := key
			if strings.HasPrefix(name, "held/") { // held records have their key in the value
				owner = value
			}
			if a.dumpFlags.Key == "" || isEntryOf(parseJSON(owner), wanted) {
				printed = true
				_, err = fmt.Fprintf(out, `{"state":%s,"key":%s,"value":%s}`+"\n", quoted, key, value)
			}
			return cmp.Or(err, ctx.Err())
		})
		if err != nil {
			return errors.Join(fmt.Errorf("dump state %q of checkpoint %d: %w", name, m.ID, err), out.Flush())
		}
	}
	if !printed && a.dumpFlags.Key != "" {
		a.warn(fmt.Sprintf("no entry has the key %s; without -key, the dump shows how keys are written",
			a.dumpFlags.Key))
	}
	return out.Flush()
}

// isEntryOf reports whether the key of an entry is a wanted one or, as in windows, has it in its field Key.
func isEntryOf(key, wanted any) bool {
	fields, _ := key.(map[string]any)
	inner, ok := fields["Key"]
	return reflect.DeepEqual(key, wanted) || ok && reflect.DeepEqual(inner, wanted)
}

// parseJSON returns the value of valid JSON, without rounding its numbers.
func parseJSON(text []byte) (v any) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	if d.Decode(&v) != nil {
		return nil
	}
	return v
}
