module github.com/flyball-stream/flyball/cluster/cmd/flyball-sql

go 1.26.0

require (
	github.com/flyball-stream/flyball v0.0.0-20261231090137-b8e5eea8fd8e
	github.com/flyball-stream/flyball/dataflow/kafka v0.0.0-20261231090137-b8e5eea8fd8e
	github.com/flyball-stream/flyball/dataflow/objects v0.0.0-20261231090137-b8e5eea8fd8e
	github.com/flyball-stream/flyball/dataflow/parquet v0.0.0-20261231090137-b8e5eea8fd8e
	github.com/flyball-stream/flyball/dataflow/postgres v0.0.0-20261231090137-b8e5eea8fd8e
	github.com/flyball-stream/flyball/dataflow/registry v0.0.0-20261231090137-b8e5eea8fd8e
	github.com/flyball-stream/flyball/dataflow/sql v0.0.0-20261231090137-b8e5eea8fd8e
	golang.org/x/text v0.45.0
)

require (
	github.com/andybalholm/brotli v1.3.0 // indirect
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/fsnotify/fsnotify v1.10.1 // indirect
	github.com/google/flatbuffers v26.12.11+incompatible // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/jackc/pgio v1.0.0 // indirect
	github.com/jackc/pglogrepl v0.0.0-20251213150135-2e8d0df862c1 // indirect
	github.com/jackc/pgpassfile v1.0.0 // indirect
	github.com/jackc/pgservicefile v0.0.0-20240606120523-5a60cdf6a761 // indirect
	github.com/jackc/pgx/v5 v5.13.0 // indirect
	github.com/klauspost/compress v1.21.0 // indirect
	github.com/klauspost/cpuid/v2 v2.4.2 // indirect
	github.com/minio/md5-simd v1.1.2 // indirect
	github.com/minio/minio-go/v7 v7.4.1 // indirect
	github.com/parquet-go/bitpack v1.1.1 // indirect
	github.com/parquet-go/jsonlite v1.5.7 // indirect
	github.com/parquet-go/parquet-go v0.34.0 // indirect
	github.com/pierrec/lz4/v4 v4.2.0 // indirect
	github.com/twmb/avro v1.11.0 // indirect
	github.com/twmb/franz-go v1.22.4 // indirect
	github.com/twmb/franz-go/pkg/kadm v1.20.1 // indirect
	github.com/twmb/franz-go/pkg/kmsg v1.15.3 // indirect
	github.com/twmb/franz-go/pkg/sr v1.9.0 // indirect
	github.com/twpayne/go-geom v1.6.1 // indirect
	golang.org/x/net v0.65.0 // indirect
	golang.org/x/oauth2 v0.38.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
	gopkg.in/ini.v1 v1.68.0 // indirect
)
