// Command leaderboard adds up the points of an online game, and serves them. See doc.go.
package main

import (
	"cmp"
	"time"

	"github.com/flyball-stream/flyball/cluster"
	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/file"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// Params defines the flags.
type Params struct {
	Games int64   `default:"100000" help:"number of games to generate; -1 is without end"`
	Rate  float64 `want:"0 or more" help:"games a second; 0 is as fast as possible"`
	Out   string  `help:"directory for the results; empty is a new temporary one"`
}

// A Game is a record of the input.
type Game struct {
	Player string    `json:"player"`
	Team   string    `json:"team"`
	Points int64     `json:"points"`
	At     time.Time `json:"at"`
}

// A Score is the sum of some games.
type Score struct {
	Games  int64 `json:"games"`
	Points int64 `json:"points"`
}

// An Hour is the score of a team in an hour, so far.
type Hour = dataflow.Revision[string, Score]

// A Leader is a player with the score of all time.
type Leader = dataflow.Entry[string, Score]

const (
	disorder = 10 * time.Second // most games are reported within this time
	lateness = 30 * time.Minute // games that are reported later do not count
)

var score = agg.Of2(agg.Count[Game](), agg.Sum(func(g Game) int64 { return g.Points }),
	func(games, points int64) Score { return Score{games, points} })

// Leaderboard is the flow.
var Leaderboard = dataflow.Define("leaderboard", dataflow.ExactlyOnce, func(g *dataflow.Graph, p Params) {
	var tooLate dataflow.Stream[Game]
	games := p.generate(g, dataflow.EventTime(playedAt, disorder), dataflow.MaxBehind(lateness, &tooLate))
	file.WriteJSON(tooLate, "too-late", p.path("late"))

	byTeam := dataflow.KeyBy(games, "by-team", func(g Game) string { return g.Team })
	hourly := dataflow.Window(byTeam, window.Tumbling(time.Hour).AllowLateness(lateness))
	hours := dataflow.AggregateEarly(hourly, "hours", score, dataflow.AtBarrier())
	file.WriteJSON(hours, "write-hours", p.path("hours"))
	ofTeam := dataflow.KeepKey(hours, "of-team", func(h Hour) string { return h.Key })
	newest := dataflow.Fold(ofTeam, "newest-hour", agg.MaxBy(newer))
	dataflow.Serve(newest, "team")

	byPlayer := dataflow.KeyBy(games, "by-player", func(g Game) string { return g.Player })
	totals := dataflow.Fold(byPlayer, "totals", score)
	dataflow.Serve(totals, "player", dataflow.Listable())

	// The ten places become one row, so that one request gets them all.
	places := dataflow.Rank(totals, "places", func(string, Score) string { return "all" }, 10,
		func(a, b Score) int { return cmp.Compare(b.Points, a.Points) })
	top := dataflow.Regroup(places, "list", func(p dataflow.Place[string], _ Leader) string { return p.Group },
		agg.List[Leader]())
	dataflow.Serve(top, "top")
	lists := dataflow.Latest(top.Updates(), "settled", func(u change) string { return u.Key }, dataflow.AtBarrier())
	leaders := dataflow.Map(lists, "leaders", func(u change) []Leader { return u.After })
	file.WriteJSON(leaders, "write-top", p.path("top"))

	dataflow.Serve(board(places, newest), "board", dataflow.Listable())
})

// A change is an update of the list of leaders.
type change = dataflow.Update[string, []Leader]

// newer orders results by their hour, and those of one hour as they were made.
func newer(a, b Hour) int {
	return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.Value.Games, b.Value.Games), cmp.Compare(a.Timing, b.Timing))
}

func playedAt(g Game) time.Time { return g.At }

var options = cluster.Options{
	Flows: []*dataflow.Flow{Leaderboard}, After: cluster.After(show), Commands: []cluster.Command{pageCommand()},
}

func main() { cluster.MainWith(options) }
