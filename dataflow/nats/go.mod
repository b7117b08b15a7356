module github.com/flyball-stream/flyball/dataflow/nats

go 1.26.0

require github.com/flyball-stream/flyball v0.0.0-20270103050615-1ad7cd8bfcdf

replace github.com/flyball-stream/flyball => ../..
