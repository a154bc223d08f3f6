module github.com/onceward/onceward/examples/queues/kafka-go

go 1.26.0

require (
	github.com/jackc/pgx/v5 v5.13.0
	github.com/onceward/onceward/clients/go v0.12.0
	github.com/twmb/franz-go v1.22.4
	github.com/twmb/franz-go/pkg/kmsg v1.15.2
)

require (
	github.com/jackc/pgpassfile v1.0.0 // indirect
	github.com/jackc/pgservicefile v0.0.0-20240606120523-5a60cdf6a761 // indirect
	github.com/jackc/puddle/v2 v2.2.3 // indirect
	github.com/klauspost/compress v1.20.5 // indirect
	github.com/onceward/onceward/gen/go v0.12.0 // indirect
	github.com/pierrec/lz4/v4 v4.1.34 // indirect
	golang.org/x/net v0.62.0 // indirect
	golang.org/x/sync v0.24.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
	golang.org/x/text v0.43.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260120221211-b8f7ae30c516 // indirect
	google.golang.org/grpc v1.80.0 // indirect
	google.golang.org/protobuf v1.36.11 // indirect
)

replace (
	github.com/onceward/onceward/clients/go => ../../../clients/go
	github.com/onceward/onceward/gen/go => ../../../gen/go
)
