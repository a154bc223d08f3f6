// Conformance is the driver of clients/conformance for the client and its net/http middleware.
package main

import (
	"github.com/onceward/onceward/clients/go/internal/driver"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

func main() { driver.Main(oncewardhttp.IdempotencyKey) }
