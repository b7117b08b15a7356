//go:build linux

package main

import (
	"context"
	"flag"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"
)

var megabytes = flag.Int("mb", 10, "megabytes of state in BenchmarkHandover")

// stock restores the settings that test servers change.
var stock = []string{"fsync = on", "shared_buffers = 128MB"}

func (f *fleet) wal() int64 { return f.number("SELECT pg_current_wal_insert_lsn() - '0/0'") }

// load sends 200 requests a second until stop is called, which returns their real rate.
func (f *fleet) load() (stop func() float64) {
	ctx, cancel := context.WithCancel(context.Background())
	began, before := time.Now(), f.number("SELECT count(*) FROM events")
	var all sync.WaitGroup
	all.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			time.Sleep(time.Until(began.Add(time.Duration(i) * 5 * time.Millisecond)))
			replicas := f.all()
			all.Go(func() { _ = replicas[i%len(replicas)].request("POST", "/usage/ann?units=1", "", nil) })
		}
	})
	return func() float64 {
		cancel()
		all.Wait()
		return float64(f.number("SELECT count(*) FROM events")-before) / time.Since(began).Seconds()
	}
}

func reportTimes(b *testing.B, name string, times []time.Duration) {
	slices.Sort(times)
	for label, i := range map[string]int{"min": 0, "p50": len(times) / 2, "p99": len(times) * 99 / 100} {
		b.ReportMetric(times[i].Seconds()*1000, name+"-"+label+"-ms")
	}
}

// BenchmarkLatency measures the time from the commit of an event to its total, beside one plain commit.
func BenchmarkLatency(b *testing.B) {
	f := newFleet(b, stock...)
	f.sql("CREATE TABLE other (n int)")
	f.add(3, "")
	f.leader()
	began, wal, stop := time.Now(), f.wal(), f.load()
	var totals, commits []time.Duration
	for b.Loop() {
		time.Sleep(time.Duration(30+len(totals)%37) * time.Millisecond) // out of step with the flow
		totals = append(totals, f.awaitOutput())
		sent := time.Now()
		f.number("INSERT INTO other VALUES (1) RETURNING n")
		commits = append(commits, time.Since(sent))
	}
	b.ReportMetric(stop(), "events/s")
	b.ReportMetric(float64(f.wal()-wal)/1e3/time.Since(began).Seconds(), "WAL-kB/s")
	b.ReportMetric(float64(f.number("SELECT pg_total_relation_size('flyball_blobs')"))/1e6, "table-MB")
	reportTimes(b, "total", totals)
	reportTimes(b, "commit", commits)
}

// BenchmarkHandover measures the time from a signal to the leader until the next one has written output.
func BenchmarkHandover(b *testing.B) {
	f := newFleet(b, stock...)
	f.sql(`CREATE TABLE ballast AS SELECT i::int8 AS id, md5(i || 'a') || encode(sha512(int4send(i)), 'hex') ||
		md5(i || 'b') AS data FROM generate_series(1, %d) i; ALTER TABLE ballast ADD PRIMARY KEY (id)`,
		*megabytes*2500) // two steps store each row
	f.sql("VACUUM FREEZE ANALYZE")
	wal := f.wal()
	f.add(3, "heavy")
	f.leader()
	loaded := f.wal()
	stored := f.number("SELECT sum(octet_length(data)) FROM flyball_blobs")

	defer f.load()()
	times := map[syscall.Signal][]time.Duration{}
	for b.Loop() {
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			time.Sleep(time.Duration(3000+1300*(len(times[signal])%7)) * time.Millisecond) // the log grows
			leader, began := f.leader(), time.Now()
			f.signal(leader, signal)
			<-leader.ended
			f.awaitOutput()
			times[signal] = append(times[signal], time.Since(began))
			f.add(1, "heavy")
		}
	}
	b.ReportMetric(float64(stored)/1e6, "stored-MB")
	b.ReportMetric(float64(loaded-wal)/1e6, "load-WAL-MB")
	b.ReportMetric(float64(f.wal()-loaded)/1e6, "later-WAL-MB")
	reportTimes(b, "stop", times[syscall.SIGTERM])
	reportTimes(b, "kill", times[syscall.SIGKILL])
}

// BenchmarkIdle measures the WAL of three idle replicas in a minute.
func BenchmarkIdle(b *testing.B) {
	f := newFleet(b, append(stock, "autovacuum = off")...) // it would analyze the new catalog
	f.add(3, "")
	f.awaitOutput()
	time.Sleep(40 * time.Second) // the last checkpoints pass
	wal := f.wal()
	for b.Loop() {
		time.Sleep(time.Minute)
	}
	b.ReportMetric(float64(f.wal()-wal)/float64(b.N), "WAL-B/min")
}
