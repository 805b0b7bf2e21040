// Package seeded makes a package's property tests deterministic by generating the same cases on every run.
// Only tests may import it.
package seeded

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flags

	"github.com/tidaldb/tidal/testenv"
)

// Properties fixes the seed of rapid. Without the tag full or soak, it also limits each property to the first ten of its
// hundred cases.
//
// Call it first in TestMain, before the command line is parsed. RAPID_SEED or -rapid.seed then chooses other cases, and the
// value 0 chooses new ones in every run. RAPID_CHECKS or -rapid.checks chooses their number.
func Properties() {
	setDefault("rapid.seed", "RAPID_SEED", "1")
	if !testenv.Full {
		setDefault("rapid.checks", "RAPID_CHECKS", "10")
	}
}

// setDefault sets a flag of rapid, unless its environment variable is set.
func setDefault(name, variable, value string) {
	if _, chosen := os.LookupEnv(variable); chosen {
		return
	}
	if err := flag.Set(name, value); err != nil {
		panic(err) // rapid has renamed its flag
	}
}
