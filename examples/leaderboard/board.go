package main

import (
	"cmp"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/agg"
)

// A Line is a row of the page: a leader with a rank, or a team with its newest hour.
type Line struct {
	Name  string    `json:"name"`
	Rank  int       `json:"rank,omitzero"`
	Hour  time.Time `json:"hour,omitzero"`
	Score Score     `json:"score"`
}

type place = dataflow.Place[string]

// board returns one table with all that the page shows, under the keys player/NAME and team/NAME. So the page needs
// only one connection, and its ranking and its teams are always of the same commit.
func board(places dataflow.Table[place, Leader], hours dataflow.Table[string, Hour]) dataflow.Table[string, Line] {
	ranked := dataflow.MapRows(places, "ranked", func(p place, l Leader) (Line, bool) {
		return Line{Name: l.Key, Rank: p.Rank, Score: l.Value}, true
	})
	// Between two commits, a player who moves may briefly have two places.
	leaderLines := dataflow.Regroup(ranked, "leader-lines", func(_ place, l Line) string { return "player/" + l.Name },
		agg.MinBy(func(a, b Line) int { return cmp.Compare(a.Rank, b.Rank) }))

	type update = dataflow.Update[string, Hour]
	ofLine := dataflow.KeyBy(hours.Updates(), "of-line", func(u update) string { return "team/" + u.Key })
	teamLines := dataflow.Upsert(ofLine, "team-lines", func(u update) (Line, bool) {
		return Line{Name: u.Key, Hour: u.After.Start, Score: u.After.Value}, true
	})
	return dataflow.TableOf(dataflow.Union(leaderLines.Updates(), "lines", teamLines.Updates()))
}
