package main

import (
	"errors"
	"testing"
)

// This floor needs no data set, so it also holds on machines that skip the benchmarks.
func TestExpansions_FindNoDecoy(t *testing.T) {
	var rows table
	err := rows.expansionPrecision()
	if err := errors.Join(err, rows.missed); err != nil {
		t.Error(err)
	}
}
