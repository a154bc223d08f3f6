module github.com/onceward/onceward/clients/go/oncewardecho5

go 1.26.0

require (
	github.com/labstack/echo/v5 v5.4.7
	github.com/onceward/onceward/clients/go v0.12.0
)

require (
	github.com/onceward/onceward/gen/go v0.12.0 // indirect
	golang.org/x/net v0.62.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
	golang.org/x/text v0.43.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260817212433-ac3dfec99bb1 // indirect
	google.golang.org/grpc v1.85.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace (
	github.com/onceward/onceward/clients/go => ../
	github.com/onceward/onceward/gen/go => ../../../gen/go
)
