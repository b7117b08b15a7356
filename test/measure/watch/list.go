package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/flyball-stream/flyball/test/kit/large"
)

// The sides of the section list, besides noClients.
const (
	smallListing = "small table"
	largeListing = "large table, first rows"
	wholeListing = "large table, all rows"
	oneLister    = "one client"
	manyListers  = "many clients"
)

// smallShare divides the rows of the large table to get those of the small one.
const smallShare = 10

// diskFlags leave little more memory than the indexes of the large table need.
var diskFlags = []string{"-memory", "144MiB", "-disk", "8GiB"}

// list runs the section without a disk, and then with one.
func (t trial) list(ctx context.Context) (turns []turn, err error) {
	for _, flags := range [][]string{nil, diskFlags} {
		some, err := t.listWith(ctx, flags)
		if err != nil {
			return nil, fmt.Errorf("flags %q: %w", flags, err)
		}
		for _, r := range some {
			r.HasDisk = flags != nil
			turns = append(turns, r)
		}
	}
	return turns, nil
}

func (t trial) listWith(ctx context.Context, flags []string) ([]turn, error) {
	small, err := startJob(ctx, t.Dir, t.Rows/smallShare, flags...)
	if err != nil {
		return nil, err
	}
	defer small.close()
	j, err := startJob(ctx, t.Dir, t.Rows, flags...)
	if err != nil {
		return nil, err
	}
	defer j.close()

	length := t.Length * 2 / 3
	listings, err := inTurns(t.Rounds, []string{smallListing, largeListing}, func(side string) (turn, error) {
		if side == smallListing {
			return small.timeListing(ctx, t.Rows/smallShare, 0)
		}
		return j.timeListing(ctx, t.Rows, length)
	})
	if err != nil {
		return nil, err
	}
	whole, err := j.timeListing(ctx, t.Rows, 0)
	if err == nil {
		_, err = j.change(ctx, hotKeys*period, 0) // this brings the hot keys back into memory
	}
	if err != nil {
		return nil, err
	}
	whole.Side = wholeListing
	listers := map[string]int{oneLister: 1, manyListers: t.Listers}
	commits, err := inTurns(t.Rounds, []string{noClients, oneLister, manyListers}, func(side string) (turn, error) {
		return j.changeWhileListed(ctx, length, listers[side])
	})
	return slices.Concat(listings, []turn{whole}, commits), err
}

// listOnce lists the table, and adds the number of its rows to a counter as they come.
func (j *job) listOnce(ctx context.Context, rows *atomic.Int64) error {
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	body, err := j.open(ctx, &http.Client{Transport: transport}, "/watch/"+table+"?once")
	if err != nil {
		return err
	}
	defer body.Close()
	return eachEvent(body, 64<<10, func(line []byte) { rows.Add(int64(bytes.Count(line, keyField))) })
}

// timeListing lists a table that does not change. It stops after a limit, unless that is 0.
func (j *job) timeListing(ctx context.Context, want int, limit time.Duration) (r turn, err error) {
	listing, cancel := context.WithTimeout(ctx, cmp.Or(limit, time.Hour))
	defer cancel()
	var rows atomic.Int64
	began, endCPU := time.Now(), j.meterCPU()
	switch err := j.listOnce(listing, &rows); {
	case limit > 0 && errors.Is(listing.Err(), context.DeadlineExceeded):
	case err != nil:
		return r, err
	case rows.Load() != int64(want):
		return r, fmt.Errorf("a listing has %d rows; want %d", rows.Load(), want)
	}
	r.Rate = float64(rows.Load()) / time.Since(began).Seconds()
	err = endCPU(&r)
	r.Spilled = float64(large.SpilledBytes(j.pid, j.Dir))
	return r, err
}

// changeWhileListed changes the table while some clients list it again and again.
func (j *job) changeWhileListed(ctx context.Context, length time.Duration, clients int) (turn, error) {
	listing, cancel := context.WithCancel(ctx)
	defer cancel()
	var rows atomic.Int64
	var listers errgroup.Group
	began, endCPU := time.Now(), j.meterCPU()
	for range clients {
		listers.Go(func() error {
			for listing.Err() == nil {
				if err := j.listOnce(listing, &rows); err != nil && listing.Err() == nil {
					return err
				}
			}
			return nil
		})
	}
	r, err := j.change(ctx, length, 0)
	r.Rate = float64(rows.Load()) / time.Since(began).Seconds()
	err = errors.Join(err, endCPU(&r))
	cancel()
	return r, errors.Join(err, listers.Wait())
}
