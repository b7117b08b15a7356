module github.com/flyball-stream/flyball/dataflow/nats

go 1.26.0

require (
	github.com/flyball-stream/flyball v0.0.0-20270103050615-1ad7cd8bfcdf
	github.com/nats-io/nats.go v1.56.0
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/klauspost/compress v1.21.0 // indirect
	github.com/nats-io/nkeys v0.4.16 // indirect
	github.com/nats-io/nuid v1.0.1 // indirect
	golang.org/x/crypto v0.57.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)

replace github.com/flyball-stream/flyball => ../..
