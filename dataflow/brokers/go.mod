module github.com/flyball-stream/flyball/dataflow/brokers

go 1.27.0

require (
	github.com/eclipse/paho.golang v0.24.0
	github.com/flyball-stream/flyball v0.0.0-20270110103445-63223c000486
	github.com/rabbitmq/amqp091-go v1.17.0
	github.com/redis/go-redis/v9 v9.24.1
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/klauspost/compress v1.21.1 // indirect
	go.uber.org/atomic v1.12.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
)

replace github.com/flyball-stream/flyball => ../..
