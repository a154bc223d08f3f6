# `npm run generate:go` writes this module's packages, with these versions of the plugins and no others.
version: v2
clean: true
plugins:
  - local: [go, run, google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.12]
    out: onceward
    opt: module=github.com/onceward/onceward/gen/go/onceward
  - local: [go, run, google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.2]
    out: onceward
    opt: module=github.com/onceward/onceward/gen/go/onceward
