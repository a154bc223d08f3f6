// Conformance is the driver of clients/conformance for the echo 5 middleware.
package main

import (
	"net/http"

	"github.com/labstack/echo/v5"
	"github.com/onceward/onceward/clients/go"
	"github.com/onceward/onceward/clients/go/internal/driver"
	"github.com/onceward/onceward/clients/go/oncewardecho5"
	"github.com/onceward/onceward/clients/go/oncewardhttp"
)

func main() { driver.Main(middleware) }

func middleware(
	client *onceward.Client, scope func(*http.Request) string, options ...oncewardhttp.Option,
) func(http.Handler) http.Handler {
	once := oncewardecho5.IdempotencyKey(client, func(c *echo.Context) string { return scope(c.Request()) }, options...)
	return func(handler http.Handler) http.Handler {
		e := echo.New()
		e.Any("/*", echo.WrapHandler(handler), once)
		return e
	}
}
