package state

import "github.com/cockroachdb/pebble/v2"

// The fields and methods of this package's types, even unexported ones, must not refer to types from package
// pebble.
//
// To compile a package that mentions a type, the compiler loads every type reachable through its fields and
// methods, and recompiles the methods of the generic types among them. For Pebble's DB, that takes over a
// second per importing package and per test binary. Pebble's values are therefore stored in interfaces, and
// its types appear only in plain functions and in types that are not reachable from anything exported. A test
// in testenv/lint enforces this.

// pebbleOf returns the database of an open store.
func pebbleOf(s *Store) *pebble.DB { return s.engine.(*pebble.DB) }

// diskIter is the subset of Pebble's iterator methods that a view uses.
type diskIter interface {
	First() bool
	Last() bool
	Next() bool
	Prev() bool
	SeekGE(key []byte) bool
	SeekLT(key []byte) bool
	SeekPrefixGE(key []byte) bool
	Key() []byte
	ValueAndErr() ([]byte, error)
	Error() error
	Close() error
}
