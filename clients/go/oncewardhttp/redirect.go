package oncewardhttp

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/onceward/onceward/clients/go"
)

// hopsMax is how many 307 and 308 redirects one key may follow.
const hopsMax = 5

func (id identity) recordKey(hop int) string {
	if hop == 0 {
		return id.owner + ":" + id.key
	}
	return fmt.Sprintf("%s.%d:%s", id.owner, hop, id.key)
}

// followRedirects calls the function `once` with the request's record key. A client follows a 307 or 308 with the same
// Idempotency-Key but a different URL, which would be a mismatch. So after a mismatch, followRedirects reads the stored
// response. If that is a redirect to this request's URL, it calls the function again with a key for the next hop, so
// each hop has its own record.
func (g *guard) followRedirects(
	r *http.Request, id identity, once func(key string) (onceward.Result, error),
) (onceward.Result, error) {
	result, err := once(id.recordKey(0))
	for hop := 0; hop < hopsMax && isMismatch(err); hop++ {
		stored, _, failed := g.client.Lookup(r.Context(), r.Method, id.recordKey(hop), g.options...)
		if failed != nil {
			return result, &onceward.NotRun{Outcome: onceward.NoAnswer, Err: failed}
		}
		status, location := stored.Metadata[statusName], stored.Metadata[headerPrefix+"location"]
		if status != "307" && status != "308" || location == "" {
			break
		}
		if isTarget(r, location) {
			result, err = once(id.recordKey(hop + 1))
		}
	}
	return result, err
}

func isMismatch(err error) bool {
	notRun, ok := errors.AsType[*onceward.NotRun](err)
	return ok && notRun.Outcome == onceward.Mismatch
}

// isTarget reports whether a redirect's location has the request's path and query. It also compares with r.RequestURI,
// which is what the client sent, because a router may have stripped a prefix from r.URL.
func isTarget(r *http.Request, location string) bool {
	target, err := r.URL.Parse(location)
	return err == nil && (target.RequestURI() == r.URL.RequestURI() || target.RequestURI() == r.RequestURI)
}
