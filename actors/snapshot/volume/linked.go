package volume

import (
	"bytes"
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"runtime/debug"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
)

// A user's module can raise the version of Badger, whose private formats this package knows. A version that changed
// them would lose checkpoints, and that would show only after a crash. So any other version is tried first.
const (
	badgerModule = "github.com/dgraph-io/badger/v4"
	testedBadger = "v4.9.6" // the version in go.mod

	// trialDir has a suffix that makes a store remove it after a crash.
	trialDir = "badger-trial" + GoneSuffix
)

// storedTable is the table that testedBadger has built for trialRecords. It stands for those of stored volumes.
//
//go:embed trial.sst
var storedTable []byte

// trialPassed is set once the linked Badger has passed a trial in this process.
var trialPassed atomic.Bool

// CheckBadger returns an error unless this package reads what the Badger in this program writes, and that Badger reads
// the tables of stored volumes. If it is not the version that Flyball is tested with, CheckBadger writes a small volume
// in dir, and removes it. Where Badger will write nothing, it tries only the tables.
func CheckBadger(d Disk, dir string, log *slog.Logger) error {
	info, _ := debug.ReadBuildInfo()
	linked := badgerOf(info)
	if linked == testedBadger || trialPassed.Load() {
		return nil
	}

	err := tryTables()
	if err == nil && !d.IsView() && !needsPlainWriter(dir) {
		err = Disk{}.tryBadger(filepath.Join(dir, trialDir), log)
		trialPassed.Store(err == nil)
	}
	switch {
	case err == nil:
		return nil
	case FailedIO(err):
		return fmt.Errorf("try Badger %s: %w", linked, err)
	}
	return fmt.Errorf("this program has Badger %s, whose files Flyball cannot read: %w; upgrade Flyball, or run "+
		"`go mod edit -replace %s=%[3]s@%s && go mod tidy` and build again", linked, err, badgerModule, testedBadger)
}

// badgerOf returns the version of Badger in a build, which may be nil.
func badgerOf(info *debug.BuildInfo) string {
	if info != nil {
		for _, m := range info.Deps {
			switch {
			case m.Path != badgerModule:
			case m.Replace == nil:
				return m.Version
			case m.Replace.Path == badgerModule:
				return m.Replace.Version
			default:
				return "from " + m.Replace.Path
			}
		}
	}
	return "of an unknown version"
}

// trialRecords returns values on both sides of the threshold, in the order of their keys.
func trialRecords() (recs []Record) {
	for i, n := range []int{1, valueThreshold - 1, valueThreshold, 70_000} {
		recs = append(recs, Record{Key: []byte{'a' + byte(i)}, Value: bytes.Repeat([]byte{'A' + byte(i)}, n)})
	}
	return recs
}

// tryTables reads a short value from storedTable and from a new table. It needs no files.
func tryTables() error {
	want := trialRecords()[1]
	return Disk{}.callBadger("badger table", trialDir, func() error {
		built := buildTable([]logEntry{{key: y.KeyWithTs(want.Key, 1), value: want.Value}})
		for _, b := range [][]byte{storedTable, built} {
			keys, err := table.OpenInMemoryTable(b, 1, &table.Options{})
			if err != nil {
				return err
			}
			if got, err := (&reader{keys: keys}).get(want.Key, nil); err != nil || !bytes.Equal(got, want.Value) {
				return fmt.Errorf("table: %w", cmp.Or(err, ErrChecksum))
			}
		}
		return nil
	})
}

// tryBadger takes a volume through all that depends on Badger's formats.
func (d Disk) tryBadger(dir string, log *slog.Logger) (err error) {
	if err := d.RemoveAll(dir); err != nil {
		return err
	}
	v, err := Create(d, dir, 1<<20, 1<<20, log)
	if err != nil {
		return err
	}
	defer func() {
		_ = v.Close() // the volume need not be sealed
		Release(dir)
		err = errors.Join(err, d.RemoveAll(dir))
	}()

	recs := trialRecords()
	// Badger writes the values of a transaction in random order. Each transaction has one value for the value log, so
	// that these lie where storedTable expects them.
	for _, txn := range [][]Record{recs[:3], recs[3:]} {
		if _, err := v.Write(txn); err != nil {
			return err
		}
	}
	if err := v.Sync(math.MaxInt64); err != nil {
		return err
	}

	// The logs are read while Badger is open, because a crash leaves them so.
	entries, _, err := d.readKeyLog(dir, v.keyLogLimit())
	if err != nil {
		return err
	}
	return d.callBadger("badger table", dir, func() error {
		if err := d.compare(dir, buildTable(entries), recs); err != nil {
			return fmt.Errorf("new volume: %w", err)
		}
		if err := d.compare(dir, storedTable, recs); err != nil {
			return fmt.Errorf("stored volume: %w", err)
		}
		return nil
	})
}

// compare returns an error unless a table and the value log in dir give the records.
func (d Disk) compare(dir string, table []byte, want []Record) error {
	r, err := d.newReader(dir, table)
	if err != nil {
		return err
	}
	defer r.close()
	for _, rec := range want {
		got, err := r.get(rec.Key, nil)
		if err == nil && !bytes.Equal(got, rec.Value) {
			err = ErrChecksum
		}
		if err != nil {
			return fmt.Errorf("value of %d bytes: %w", len(rec.Value), err)
		}
	}
	return nil
}
