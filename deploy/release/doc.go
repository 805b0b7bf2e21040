// Package release tests the release that goreleaser.yaml describes: it builds the archive and the packages for this
// machine, installs them in a copy of it, and starts what they contain. It is a module of its own, so that go test ./...
// needs neither goreleaser nor root.
package release
