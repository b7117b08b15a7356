// Command joins measures whether the cost of a view depends on the order in which its joins are written.
//
//	make measure NAME=joins
//	make measure NAME=joins FLAGS='-view chain,lefts -orders 0 -keep /tmp/joins'
//
// With -keep, a script can be run again. The script of a view's first drawn order is, for example, h5-1.sql.
//
// # Method
//
// The tables have the shape of TPC-H, with primary keys, and are read from CSV files. Five of the views in views.sql
// resemble its queries 5, 7, 8, 9 and 10. The others are reports as people write them. The cost is that of a whole
// process, with one subtask for each step, state in memory, and a checkpoint on disk each second. Sides take turns, and
// each run must have the rows that planner 2 gives for the view as written.
//
// The first table compares planner 3 with planner 2 on two views that are written from the facts outwards.
//
// The second has planner 3 on drawn orders of each FROM clause. Inner joins are shuffled. A chain of left joins gets
// other parentheses, and some of its joins become right joins. Orders for which the command plan prints the same steps
// and channels count as one plan, and only the first of them is run. The worst and the best plan are those with the
// highest and the lowest median, so noise alone raises their ratio.
package main
