//go:build system

package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/window"
	"github.com/flyball-stream/flyball/examples/results"
)

// A slot is an hour of a team, in seconds since the Unix epoch.
type slot struct {
	team  string
	start int64
}

// A tally computes the results in a plain loop.
type tally struct {
	next    int64
	latest  time.Time
	tooLate int
	hours   map[slot]Score
	players map[string]Score
}

func newTally() *tally { return &tally{hours: map[slot]Score{}, players: map[string]Score{}} }

func tallyUntil(done func(*tally) bool) *tally { return newTally().until(done) }

// until counts further games until done returns true, or a million have not sufficed.
func (y *tally) until(done func(*tally) bool) *tally {
	for limit := y.next + 1e6; !done(y) && y.next < limit; y.next++ {
		g := game(y.next)
		if y.latest.Sub(g.At) > 30*time.Minute {
			y.tooLate++
			continue
		}
		if g.At.After(y.latest) {
			y.latest = g.At
		}
		s := slot{g.Team, g.At.Truncate(time.Hour).Unix()}
		y.hours[s] = Score{y.hours[s].Games + 1, y.hours[s].Points + g.Points}
		y.players[g.Player] = Score{y.players[g.Player].Games + 1, y.players[g.Player].Points + g.Points}
	}
	return y
}

func (y *tally) leaders() (all []Leader) {
	for name, s := range y.players {
		all = append(all, Leader{Key: name, Value: s})
	}
	slices.SortFunc(all, func(a, b Leader) int {
		return cmp.Or(cmp.Compare(b.Value.Points, a.Value.Points), cmp.Compare(a.Key, b.Key))
	})
	return all[:min(10, len(all))]
}

func TestLeaderboard(t *testing.T) {
	want := tallyUntil(func(y *tally) bool { return y.next == 100_000 })
	for _, parallelism := range []string{"1", "3"} {
		t.Run(parallelism, func(t *testing.T) {
			p := Params{Out: t.TempDir()}
			var stdout, stderr bytes.Buffer
			code := cluster.Run(t.Context(), cluster.Options{
				Flows: []*dataflow.Flow{Leaderboard}, After: cluster.After(show), Stdout: &stdout, Stderr: &stderr,
				Args: []string{"leaderboard", "-quiet", "-out", p.Out, "-parallelism", parallelism,
					"-interval", "50ms"},
			})
			if code != cluster.ExitOK {
				t.Fatalf("got exit code %d, want %d:\n%s", code, cluster.ExitOK, &stderr)
			}
			checkFiles(t, p, want)

			table, _, _ := strings.Cut(stdout.String(), "\n\n")
			if readme, err := os.ReadFile("README.md"); err != nil || !strings.Contains(string(readme), table) {
				t.Errorf("README.md does not show this output (error: %v):\n%s", err, table)
			}
		})
	}
}

func checkFiles(t *testing.T, p Params, want *tally) {
	t.Helper()
	if got, err := lastLeaders(p); err != nil || !slices.Equal(got, want.leaders()) {
		t.Errorf("leaders: got %v, %v; want %v", got, err, want.leaders())
	}
	if got, err := results.Read[Game](p.path("late")); err != nil || len(got) != want.tooLate {
		t.Errorf("games that came too late: got %d, %v; want %d", len(got), err, want.tooLate)
	}
	hours, err := results.Read[Hour](p.path("hours"))
	if err != nil {
		t.Fatal(err)
	}
	got := map[slot]Score{}
	for _, h := range hours {
		got[slot{h.Key, h.Start.Unix()}] = h.Value
	}
	if !maps.Equal(got, want.hours) {
		t.Errorf("last result of each hour:\ngot  %v\nwant %v", got, want.hours)
	}
}

// TestServed finds each answer of a running flow among the results of some first games.
func TestServed(t *testing.T) {
	url := start(t)

	player := get(t, url+"player/p7", func(Score) bool { return true })
	y := tallyUntil(func(y *tally) bool { return y.players["p7"].Games == player.Games })
	if player != y.players["p7"] {
		t.Errorf("player: got %+v, want %+v", player, y.players["p7"])
	}

	hour := get(t, url+"team/red", func(h Hour) bool { return h.Timing == window.Early })
	s := slot{"red", hour.Start.Unix()}
	y = tallyUntil(func(y *tally) bool { return y.hours[s].Games == hour.Value.Games })
	if hour.Value != y.hours[s] {
		t.Errorf("team: got %+v, want %+v", hour, y.hours[s])
	}

	top := get(t, url+"top/all", func(top []Leader) bool { return len(top) == 10 })
	y = tallyUntil(func(y *tally) bool {
		return !slices.ContainsFunc(top, func(l Leader) bool { return y.players[l.Key].Games < l.Value.Games })
	})
	if !slices.Equal(top, y.leaders()) {
		t.Errorf("top: got %v, want %v", top, y.leaders())
	}
}

var tablesAt = regexp.MustCompile(`http://\S+/tables/`)

// start runs the flow until the test ends, and returns the URL of its tables.
func start(t *testing.T) string {
	t.Helper()
	r, w := io.Pipe()
	stop, ended := make(chan os.Signal, 1), make(chan int, 1)
	args := []string{"leaderboard", "-games", "-1", "-rate", "2000", "-out", t.TempDir(), "-state", t.TempDir(),
		"-interval", "100ms", "-http", "127.0.0.1:0"}
	go func() {
		defer w.Close()
		ended <- cluster.Run(context.Background(), cluster.Options{
			Flows: []*dataflow.Flow{Leaderboard}, Args: args, Stdout: io.Discard, Stderr: w, Interrupts: stop,
		})
	}()
	t.Cleanup(func() {
		stop <- os.Interrupt
		if code := <-ended; code != cluster.ExitOK {
			t.Errorf("got exit code %d, want %d", code, cluster.ExitOK)
		}
	})
	for lines := bufio.NewScanner(r); lines.Scan(); {
		t.Log(lines.Text())
		if url := tablesAt.FindString(lines.Text()); url != "" {
			go io.Copy(io.Discard, r)
			return url
		}
	}
	t.Fatal("the program has not printed the address of a table")
	return ""
}

// get asks for a row until it gets one that is ready.
func get[T any](t *testing.T, url string, ready func(T) bool) T {
	t.Helper()
	again, timeout := time.Tick(20*time.Millisecond), time.After(2*time.Minute)
	for {
		resp, err := http.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		var row T
		err = json.NewDecoder(resp.Body).Decode(&row)
		resp.Body.Close()
		if resp.StatusCode == http.StatusOK && err == nil && ready(row) {
			return row
		}
		select {
		case <-again:
		case <-timeout:
			t.Fatalf("%s: the last answer was %s, %+v, %v", url, resp.Status, row, err)
		}
	}
}
