// This file keeps the sources of the console and node_modules out of Flyball's Go module.
module github.com/flyball-stream/flyball/cluster/console/web

go 1.27
