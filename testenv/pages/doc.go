// Package pages follows the pages in runbooks/ as an operator does: it types their commands on a cluster with TLS and keys that
// "tidalctl init" has made, while clients write.
//
//	go test -tags soak ./testenv/pages
package pages
