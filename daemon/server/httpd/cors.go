package httpd

import (
	"net/http"
	"slices"
	"strings"

	"github.com/tidaldb/tidal/daemon/api"
	"github.com/tidaldb/tidal/daemon/config"
)

// exposedHeaders lists the response headers that browser scripts may read, in addition to the CORS-safelisted
// ones.
var exposedHeaders = strings.Join([]string{
	api.HeaderMember, api.HeaderTerm, api.HeaderIndex, api.HeaderAck, api.HeaderReplicatedTo, api.HeaderPending,
	api.HeaderRelay, api.HeaderFeedEpoch, api.HeaderRequestID, "Retry-After", "ETag", "WWW-Authenticate",
}, ", ")

// allowsOrigin reports whether r comes from one of the configured CORS origins.
func (a Access) allowsOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return origin != "" && (slices.Contains(a.Origins, origin) || slices.Contains(a.Origins, config.AnyOrigin))
}

// setCORS adds the CORS headers for the response to r, including error responses. Credentials are never
// allowed: a page sends its API key explicitly, and must not be able to use the browser's client certificate.
func (a Access) setCORS(h http.Header, r *http.Request) {
	if len(a.Origins) == 0 {
		return
	}
	h.Add("Vary", "Origin") // Set it even without Origin, or a cache could reuse this response for a CORS request.
	if a.allowsOrigin(r) {
		h.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		h.Set("Access-Control-Expose-Headers", exposedHeaders)
	}
}

// isPreflight reports whether r is a CORS preflight request.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
}

// preflight responds to a CORS preflight request, which never has an API key. It allows every method, header
// and path, so that an invalid request gets a proper error response rather than an opaque network error.
func (a Access) preflight(w http.ResponseWriter, r *http.Request) error {
	if !a.allowsOrigin(r) {
		return api.NewProblem(api.CodeForeignHost, "the origin "+quoted(r.Header.Get("Origin"))+" is not in http.cors_origins")
	}
	h := w.Header()
	h.Add("Vary", "Access-Control-Request-Method, Access-Control-Request-Headers")
	h.Set("Access-Control-Allow-Methods", r.Header.Get("Access-Control-Request-Method"))
	if names := r.Header.Values("Access-Control-Request-Headers"); len(names) > 0 {
		h.Set("Access-Control-Allow-Headers", strings.Join(names, ", "))
	}
	h.Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return nil
}
