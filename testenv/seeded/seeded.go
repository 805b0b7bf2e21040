// Package seeded makes the property tests of a package draw the same cases in every run, so that a result depends on the
// code alone. Only tests may import it.
package seeded

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag
)

// Properties fixes the seed of rapid. Call it first in TestMain, before the command line is parsed: RAPID_SEED or
// -rapid.seed then chooses other cases, and the value 0 chooses new ones in every run.
func Properties() {
	if _, chosen := os.LookupEnv("RAPID_SEED"); chosen {
		return
	}
	if err := flag.Set("rapid.seed", "1"); err != nil {
		panic(err) // rapid has renamed its flag
	}
}
