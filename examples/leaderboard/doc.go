// Command leaderboard adds up the points of an online game, and answers requests for them while it
// runs. The program shows early and late results of windows, a ranking, served tables, and a web page
// that watches one. It follows the LeaderBoard example of Apache Beam.
//
//	go run ./examples/leaderboard
//	go run ./examples/leaderboard page
//	go run ./examples/leaderboard -games -1 -rate 2000 -http localhost:8080 -out scores -state state -interval 1s
//	curl localhost:8080/tables/top/all
//
// The first command generates games and prints the best players. The second serves a live page at
// localhost:8080, and the third serves the tables that README.md lists. Both run until they are stopped.
//
// A [Game] is a record of the input. An [Hour] is the score of a team in an hour: it is written at each
// checkpoint at which it has changed, at the end of the hour, and again for games that are reported late.
// A [Leader] is one of the ten best players of all time. A [Line] is a row of the page.
//
// # Guarantees
//
// Each game counts once, even after failures, or is among those that came more than half an hour
// late. These and the last result of each hour are the same in each run; early results are not. A
// request sees the latest commit, and the page shows one whole commit at a time. With -state, no failure
// takes these back.
//
// # Not covered
//
// Games from a real source, removing players who have left, and a login for the page.
package main
