package main

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/flyball-stream/flyball/dataflow"
	"github.com/flyball-stream/flyball/dataflow/gen"
)

const spacing = 200 * time.Millisecond // between games, in event time

var (
	opening = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	teams   = []string{"amber", "blue", "green", "red", "violet"}
	players = numbered("p", 500)
)

// numbered returns n names that begin with a prefix.
func numbered(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(prefix, i))
	}
	return names
}

// generate adds the source of games.
func (p Params) generate(g *dataflow.Graph, opts ...dataflow.ReadOption[Game]) dataflow.Stream[Game] {
	opts = append(opts, gen.Splits[Game](1))
	if p.Rate > 0 {
		opts = append(opts, gen.Rate[Game](p.Rate))
	}
	return gen.Records(g, "games", p.Games, game, opts...)
}

// game returns the game with a number. One in 100 was played offline, and is reported up to 40 minutes late.
func game(i int64) Game {
	rnd := rand.New(rand.NewPCG(1, uint64(i)))
	delay := disorder
	if rnd.IntN(100) == 0 {
		delay = 40 * time.Minute
	}
	player := rnd.IntN(len(players))
	return Game{
		Player: players[player], Team: teams[player%len(teams)], Points: rnd.Int64N(100),
		At: opening.Add(time.Duration(i)*spacing - time.Duration(rnd.Int64N(int64(delay)))),
	}
}
