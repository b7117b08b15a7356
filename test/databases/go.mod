module github.com/flyball-stream/flyball/test/databases

go 1.26.0

require github.com/flyball-stream/flyball v0.0.0

replace github.com/flyball-stream/flyball => ../..
