module github.com/flyball-stream/flyball/dataflow/registry

go 1.27.0

require (
	github.com/bufbuild/protocompile v0.14.1
	github.com/flyball-stream/flyball v0.0.0-20270110103445-63223c000486
	github.com/jhump/protoreflect/v2 v2.0.1
	github.com/twmb/avro v1.12.1
	github.com/twmb/franz-go/pkg/sr v1.9.0
	google.golang.org/protobuf v1.36.12
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/klauspost/compress v1.21.1 // indirect
	golang.org/x/sync v0.25.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)

replace github.com/flyball-stream/flyball => ../..
