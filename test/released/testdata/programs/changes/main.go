// Command changes has the flows that change between runs.
package main

import (
	"github.com/flyball-stream/flyball/cluster"

	"released/fills"
)

func main() { cluster.Main(fills.Fills) }
