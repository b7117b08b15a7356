package main

import (
	"context"
	_ "embed"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

//go:embed data/weather.csv
var sample string

// firstDay is when the first day of the sample begins, and sampleDays is the number of those that it can close.
var firstDay = time.Date(2013, time.January, 1, 0, 0, 0, 0, time.UTC).Add(midnight)

const sampleDays = 30

// readings returns the sample up to the readings that close a number of days.
func readings(days int) (all []Reading, err error) {
	if days < 1 || days > sampleDays {
		return nil, fmt.Errorf("flag -days is %d; want 1 to %d", days, sampleDays)
	}
	lines, err := csv.NewReader(strings.NewReader(sample)).ReadAll()
	if err != nil {
		return nil, err
	}
	end := firstDay.AddDate(0, 0, days).Add(2 * disorder)
	for _, line := range lines[1:] {
		at, timeErr := time.Parse(time.RFC3339, line[1])
		fahrenheit, err := strconv.ParseFloat(line[2], 64)
		if err = errors.Join(timeErr, err); err != nil {
			return nil, err
		}
		if !at.After(end) {
			all = append(all, Reading{line[0], at, (fahrenheit - 32) / 1.8})
		}
	}
	return all, nil
}

// A publisher stands for the sensors. It has the flags of the command publish.
type publisher struct {
	NATSURL string `flag:"nats-url" help:"URL of a NATS server with JetStream"`
	Stream  string `default:"SENSORS" help:"stream that gets the readings; it is made if it is missing"`
	Days    int    `default:"30" help:"days of the sample to publish"`
}

// run publishes the readings that the stream has not had yet.
func (p *publisher) run(ctx context.Context, out io.Writer, _ []string) error {
	all, err := readings(p.Days)
	if err != nil {
		return err
	}
	if p.NATSURL == "" {
		return errors.New("name your server with -nats-url")
	}
	conn, err := nats.Connect(p.NATSURL)
	if err != nil {
		return fmt.Errorf("connect to NATS: %w", err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	subject := strings.ToLower(p.Stream)
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: p.Stream, Subjects: []string{subject + ".*"}})
	if err != nil {
		return fmt.Errorf("make the stream %s: %w", p.Stream, err)
	}

	all = all[min(uint64(len(all)), stream.CachedInfo().State.LastSeq):]
	for _, r := range all {
		text, err := json.Marshal(r)
		if err != nil {
			return err
		}
		if _, err := js.Publish(ctx, subject+"."+r.Station, text); err != nil {
			return fmt.Errorf("publish a reading: %w", err)
		}
	}
	_, err = fmt.Fprintf(out, "published %d readings\n", len(all))
	return err
}
