package shared

import (
	"net/http"
	"reflect"
	"slices"
	"strings"
)

var (
	responseType = reflect.TypeFor[http.Response]()
	headerType   = reflect.TypeFor[http.Header]()
)

// ReceivedStatus returns the status of a response that an HTTP client has received, or else 0. The value is an
// http.Response, or a struct that has one as a field, as the responses of resty and oapi-codegen do.
func ReceivedStatus(value any) int {
	holder := reflect.Indirect(reflect.ValueOf(value))
	if holder.Kind() != reflect.Struct {
		return 0
	}
	status := statusOf(holder)
	for index := 0; status == 0 && index < holder.NumField(); index++ {
		status = statusOf(reflect.Indirect(holder.Field(index)))
	}
	return status
}

// statusOf returns 0 for a response that the application built, which has no Request.
func statusOf(value reflect.Value) int {
	if value.Kind() != reflect.Struct || value.Type() != responseType || value.FieldByName("Request").IsNil() {
		return 0
	}
	return int(value.FieldByName("StatusCode").Int())
}

// responseDepth is how many structs deep an error is searched. In stripe-go, the response is in the third.
const responseDepth = 3

// HasReceived reports whether err, or an error that it wraps, holds a received response with this status.
func HasReceived(err error, status int) bool {
	return holdsResponse(reflect.ValueOf(err), status, responseDepth) ||
		slices.ContainsFunc(causesOf(err), func(cause error) bool { return HasReceived(cause, status) })
}

// IsCopied is like HasReceived, but skips the causes of a framework's error with this status, which the handler chose.
func IsCopied(err error, status int) bool {
	if isFrameworkError(err, status) {
		return false
	}
	return holdsResponse(reflect.ValueOf(err), status, responseDepth) ||
		slices.ContainsFunc(causesOf(err), func(cause error) bool { return IsCopied(cause, status) })
}

// isFrameworkError reports whether err is an HTTPError of echo with this status. gin has no error with a status.
func isFrameworkError(err error, status int) bool {
	value := reflect.Indirect(reflect.ValueOf(err))
	return value.Kind() == reflect.Struct && value.Type().Name() == "HTTPError" &&
		strings.HasPrefix(value.Type().PkgPath(), "github.com/labstack/echo") &&
		value.FieldByName("Code").Int() == int64(status)
}

func causesOf(err error) []error {
	switch err := err.(type) {
	case interface{ OncewardCause() error }:
		return []error{err.OncewardCause()}
	case interface{ Unwrap() error }:
		return []error{err.Unwrap()}
	case interface{ Unwrap() []error }:
		return err.Unwrap()
	default:
		return nil
	}
}

// holdsResponse looks for an http.Response, or for an SDK's copy: a struct with the status and a server's headers. It
// reads only exported and embedded fields, because other goroutines may be writing to an SDK's internals.
func holdsResponse(value reflect.Value, status, depth int) bool {
	if value = reflect.Indirect(value); value.Kind() != reflect.Struct || depth == 0 {
		return false
	}
	if value.Type() == responseType {
		return statusOf(value) == status
	}
	var hasStatus, hasHeaders bool
	for about, field := range value.Fields() {
		switch {
		case !about.IsExported() && !about.Anonymous && about.Type != reflect.PointerTo(responseType):
		case field.CanInt():
			hasStatus = hasStatus || field.Int() == int64(status)
		case about.Type == headerType:
			hasHeaders = hasHeaders || field.MapIndex(reflect.ValueOf("Date")).IsValid()
		case holdsResponse(field, status, depth-1):
			return true
		}
	}
	return hasStatus && hasHeaders
}
