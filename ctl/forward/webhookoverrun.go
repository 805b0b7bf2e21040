package forward

import (
	"net/http"
	"time"
)

const (
	// slowError is the response time from which a server error may be a timeout. A gateway whose backend is down responds
	// sooner, and smaller requests would not help it.
	slowError = 100 * time.Millisecond
	// slowHangUp is the time from which a closed connection is attributed to a time limit instead of a size limit.
	slowHangUp = time.Second
)

// Status codes that proxies use, although no standard defines them.
const (
	statusClientClosedRequest = 499 // a proxy further along has given up
	statusOriginTimeout       = 524 // Cloudflare
	statusNetworkReadTimeout  = 598
)

// isTimeout reports whether status says that a request took too long.
func isTimeout(status int) bool {
	switch status {
	case http.StatusRequestTimeout, http.StatusGatewayTimeout, statusClientClosedRequest, statusOriginTimeout, statusNetworkReadTimeout:
		return true
	}
	return false
}

// mayBeTimeout reports whether a response that arrived after the duration took may be a timeout under another status. For
// example, http.TimeoutHandler responds with 503, a proxy whose worker was killed with 502, and a handler whose query timed
// out with 500.
func mayBeTimeout(status int, took time.Duration) bool {
	return status/100 == 5 && took >= slowError
}
