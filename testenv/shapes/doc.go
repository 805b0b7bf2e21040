// Package shapes checks that the work of a member follows the bytes of the items concerned, whatever their shape.
//
// A run gives one tidald process items of one shape (shapes.go), and then goes through all operations on them (run.go). It compares
// each response with a plain scan (scan.go), and records what each operation has cost the process (member.go). A run uses only the
// public interface, so it also works with the programs of a release.
//
// The tests compare counted work, which a busy machine does not change. The benchmark compares processor time:
//
//	go test -tags soak -v ./testenv/shapes
//	go test -tags soak -timeout 0 -run none -bench Shapes -benchtime 1x ./testenv/shapes
//
// A shape that has caused a fault becomes one more row of [All].
package shapes
