package state

import "github.com/cockroachdb/pebble/v2"

// No field and no method of this package's types may name a type of package pebble, even if it is unexported.
//
// To compile a package that mentions a type, the compiler loads all types that the fields and methods of that type lead to, and
// compiles the methods of each generic type among them again. From Pebble's DB, that takes over a second, for each importer and for
// each of its tests. So Pebble's values are kept in interfaces, and its types appear only in the bodies and signatures of plain functions,
// and in types that nothing exported leads to. A test in testenv/lint checks the result.

// pebbleOf returns the database of an open store.
func pebbleOf(s *Store) *pebble.DB { return s.engine.(*pebble.DB) }

// diskIter has the methods of Pebble's iterator that a view uses.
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
