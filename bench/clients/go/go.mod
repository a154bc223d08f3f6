module github.com/onceward/onceward/bench/clients/go

go 1.26.0

require (
	github.com/onceward/onceward/clients/go v0.12.0
	github.com/onceward/onceward/gen/go v0.12.0
	golang.org/x/net v0.62.0
	google.golang.org/grpc v1.80.0
	google.golang.org/protobuf v1.36.11
)

require (
	golang.org/x/sys v0.50.0 // indirect
	golang.org/x/text v0.43.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260120221211-b8f7ae30c516 // indirect
)

replace (
	github.com/onceward/onceward/clients/go => ../../../clients/go
	github.com/onceward/onceward/gen/go => ../../../gen/go
)
