package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// loop computes the first days from the lines of the sample.
func loop(t *testing.T, days int) []Day {
	all := map[string]Day{}
	for _, line := range strings.Fields(sample)[1:] {
		var station, text string
		var fahrenheit float64
		_, err := fmt.Sscan(strings.ReplaceAll(line, ",", " "), &station, &text, &fahrenheit)
		at, timeErr := time.Parse(time.RFC3339, text)
		if err = cmp.Or(err, timeErr); err != nil {
			t.Fatal(err)
		}
		local, celsius := at.In(time.FixedZone("EST", -5*3600)), (fahrenheit-32)*5/9
		if local.YearDay() > days {
			continue
		}
		day := local.Format(time.DateOnly)
		d := cmp.Or(all[day+station], Day{Day: day, Station: station, Low: celsius, High: celsius})
		d.Readings++
		d.Low, d.High = min(d.Low, celsius), max(d.High, celsius)
		d.Mean += (celsius - d.Mean) / float64(d.Readings)
		all[day+station] = d
	}
	var sorted []Day
	for _, key := range slices.Sorted(maps.Keys(all)) {
		sorted = append(sorted, all[key])
	}
	return sorted
}

func isSameDay(a, b Day) bool {
	difference := math.Abs(a.Low-b.Low) + math.Abs(a.Mean-b.Mean) + math.Abs(a.High-b.High)
	return a.Day == b.Day && a.Station == b.Station && a.Readings == b.Readings && difference < 1e-9
}

// TestDemo restarts the server and the flow in the middle of a day, once without new readings.
func TestDemo(t *testing.T) {
	t.Parallel()
	state := t.TempDir()
	for _, days := range []int{3, 3, sampleDays} {
		if err := (&demo{State: state, Days: days}).run(t.Context(), t.Output(), nil); err != nil {
			t.Fatal(err)
		}
		got, err := readDays(t.Context(), filepath.Join(state, "sensors.db"))
		if err != nil {
			t.Fatal(err)
		}
		if want := loop(t, days); len(want) != 3*days || !slices.EqualFunc(got, want, isSameDay) {
			t.Fatalf("%d days: got\n%v\nwant\n%v", days, got, want)
		}
	}
}

// TestReadme compares the output in README.md with that of the demo.
func TestReadme(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, want, _ := strings.Cut(string(page), "```text\n")
	want, _, _ = strings.Cut(want, "…")
	var got strings.Builder
	if err := (&demo{Days: 7}).run(t.Context(), &got, nil); err != nil {
		t.Fatal(err)
	}
	if want == "" || !strings.HasPrefix(got.String(), want) {
		t.Errorf("got\n%s\nwant it to begin with\n%s", &got, want)
	}
}
