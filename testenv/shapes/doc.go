// Package shapes checks that the cost of an operation is proportional to the size of the items involved,
// whatever their structure.
//
// A run loads items of one shape (shapes.go) into a tidald process and performs every operation on them
// (run.go). It compares each response with a brute-force scan (scan.go) and records each operation's cost
// (work.go). It only uses the public API, so it also works with released binaries.
//
// The tests compare work counters, which are unaffected by machine load. The benchmark compares CPU time:
//
//	go test -tags soak -v ./testenv/shapes
//	go test -tags soak -timeout 0 -run none -bench Shapes -benchtime 1x ./testenv/shapes
//
// When a new shape exposes a bug, add it to [All].
package shapes
