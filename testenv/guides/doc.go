// Package guides checks that the README and the guides in docs/operate work as written. It extracts their
// commands and runs them, under load, on machines provided by package hosts:
//
//	go test -tags soak -v ./testenv/guides
package guides
