// Package pages tests the pages in runbooks/ by running their commands under write load, on a cluster that
// "tidalctl init" created with TLS and API keys.
//
//	go test -tags soak ./testenv/pages
package pages
