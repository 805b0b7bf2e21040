// Package guides tests that the README and the guides in docs/operate work as they are written. It takes the commands from the
// pages, and runs them under load on the machines of package hosts:
//
//	go test -tags soak -v ./testenv/guides
package guides
