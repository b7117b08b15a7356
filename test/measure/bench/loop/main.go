// Command loop adds up the delays of flights by airport and hour, as example flights does, but in one hand-written loop
// over the standard library and the gzip reader that Flyball uses. BenchmarkFlights compares the example with it.
//
//	go run ./test/measure/bench/loop flights.csv.gz out.jsonl
//
// The input is gzipped CSV with the columns date, delay, distance and origin first, and is sorted by date. The output
// has the lines of the example, in any order within an hour.
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/klauspost/compress/gzip"
)

// An hour is a line of the output.
type hour struct {
	Start   time.Time `json:"start"`
	Origin  string    `json:"origin"`
	Flights int64     `json:"flights"`
	Sum     int64     `json:"delay_sum"`
	Max     int64     `json:"delay_max"`
}

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "loop: want two arguments, the input and the output")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "loop:", err)
		os.Exit(1)
	}
}

func run(in, out string) error {
	source, err := os.Open(in)
	if err != nil {
		return err
	}
	defer source.Close()
	text, err := gzip.NewReader(bufio.NewReader(source))
	if err != nil {
		return fmt.Errorf("read %s: %w", in, err)
	}

	sink, err := os.Create(out)
	if err != nil {
		return err
	}
	defer sink.Close()
	w := bufio.NewWriterSize(sink, 64<<10)
	if err := sum(text, json.NewEncoder(w)); err != nil {
		return fmt.Errorf("read %s: %w", in, err)
	}
	return errors.Join(w.Flush(), sink.Sync(), sink.Close())
}

// sum writes the sums of each hour when the next hour begins.
func sum(text io.Reader, out *json.Encoder) error {
	lines := bufio.NewScanner(text)
	lines.Scan() // the header

	byOrigin := map[string]*hour{}
	var last []byte // date of the previous flight, which often is the same
	var start time.Time
	for lines.Scan() {
		date, delay, origin, err := parse(lines.Bytes())
		if err != nil {
			return fmt.Errorf("line %q: %w", lines.Bytes(), err)
		}

		if !bytes.Equal(date, last) {
			at, err := time.Parse("2006-01-02T15:04", string(date))
			if err != nil {
				return err
			}
			last = append(last[:0], date...)
			if at = at.Truncate(time.Hour); !at.Equal(start) {
				if err := write(byOrigin, out); err != nil {
					return err
				}
				clear(byOrigin)
				start = at
			}
		}

		h := byOrigin[string(origin)]
		if h == nil {
			h = &hour{Start: start, Origin: string(origin), Max: delay}
			byOrigin[h.Origin] = h
		}
		h.Flights, h.Sum, h.Max = h.Flights+1, h.Sum+delay, max(h.Max, delay)
	}

	return errors.Join(lines.Err(), write(byOrigin, out))
}

// parse returns the columns of a flight that are added up.
func parse(line []byte) (date []byte, delay int64, origin []byte, err error) {
	date, rest, _ := bytes.Cut(line, []byte{','})
	minutes, rest, _ := bytes.Cut(rest, []byte{','})
	_, rest, _ = bytes.Cut(rest, []byte{','})
	origin, _, complete := bytes.Cut(rest, []byte{','})
	if !complete {
		return nil, 0, nil, errors.New("want five columns")
	}
	delay, err = strconv.ParseInt(string(minutes), 10, 64)
	return date, delay, origin, err
}

func write(hours map[string]*hour, out *json.Encoder) error {
	for _, h := range hours {
		if err := out.Encode(h); err != nil {
			return err
		}
	}
	return nil
}
