// Command leaderboard adds up the points of an online game, and answers requests for them while it
// runs. The program shows early and late results of windows, a ranking, and served tables. It follows
// the LeaderBoard example of Apache Beam.
//
//	go run ./examples/leaderboard
//	go run ./examples/leaderboard -games -1 -rate 2000 -http localhost:8080 -out scores -state state -interval 1s
//	curl localhost:8080/tables/top/all
//
// The first command generates games and prints the best players. The second runs until it is stopped.
// README.md lists its tables.
//
// A [Game] is a record of the input. An [Hour] is the score of a team in an hour: it is written at each
// checkpoint at which it has changed, at the end of the hour, and again for games that are reported late.
// A [Leader] is one of the ten best players of all time.
//
// # Guarantees
//
// Each game counts once, even after failures, or is among those that came more than half an hour
// late. These and the last result of each hour are the same in each run; early results are not. A
// request sees the latest checkpoint, so no failure takes its answer back.
//
// # Not covered
//
// Games from a real source, and removing players who have left.
package main
