//go:build system

package exercises

import (
	"testing"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
	"github.com/flyball-stream/flyball/dataflow/dataflowtest"
	"github.com/flyball-stream/flyball/dataflow/window"
)

// The LeaderBoard of Apache Beam: the score of each team in each hour, with early results and with games that
// are up to two hours late, and the total of each player every ten minutes. The key of an event is the team,
// and its kind the player.
func TestLeaderBoard(t *testing.T) {
	const m = time.Minute
	game := func(team, player string, points int) event { return event{Key: team, Kind: player, N: points} }
	script := dataflowtest.NewScript[event]().
		At(3*m, game("red", "ann", 4), game("red", "bob", 1)).Wait(4*m).
		At(9*m, game("red", "ann", 2)).Wait(2*m). // five minutes after the first game
		At(20*m, game("blue", "cy", 8)).Wait(5*m).
		At(50*m, game("red", "bob", 10)).Watermark(60*m).
		At(30*m, game("red", "ann", 20), game("red", "ann", 30)).Wait(11*m). // late
		Watermark(180*m).
		At(40*m, game("blue", "cy", 100)) // too late for the team, but not for the player

	type revision = dataflow.Revision[string, int]
	text := func(r revision) string { return line(r.Key, r.Value, r.Timing) }
	dataflowtest.Operator(t, script, func(games events) {
		hours := dataflow.Window(dataflow.KeyBy(games, "by-team", key),
			window.Tumbling(time.Hour).AllowLateness(2*time.Hour))
		teams := dataflow.AggregateEarly(hours, "teams", agg.Sum(amount), dataflow.Every(5*m))
		dataflowtest.Expect(dataflow.Map(teams, "team", text), "team-scores",
			line("red", 7, window.Early), line("blue", 8, window.Early),
			line("red", 17, window.OnTime), line("blue", 8, window.OnTime),
			line("red", 67, window.Late),
		).InAnyOrder()

		always := dataflow.Window(dataflow.KeyBy(games, "by-player", func(e event) string { return e.Kind }),
			window.Global())
		players := dataflow.AggregateEarly(always, "players", agg.Sum(amount), dataflow.Every(10*m))
		dataflowtest.Expect(dataflow.Map(players, "player", text), "totals",
			line("ann", 6, window.Early), line("bob", 1, window.Early),
			line("cy", 8, window.Early), line("ann", 56, window.Early), line("bob", 11, window.Early),
			line("ann", 56, window.OnTime), line("bob", 11, window.OnTime), line("cy", 108, window.OnTime),
		).InAnyOrder()
	})
}
