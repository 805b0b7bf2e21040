// Package seeded makes a package's property tests deterministic by generating the same cases on every run.
// Only tests may import it.
package seeded

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flags

	"github.com/tidaldb/tidal/testenv"
)

// Properties pins rapid's random seed. Unless the full or soak build tag is set, it also reduces each
// property from 100 cases to 10.
//
// Call it at the start of TestMain, before flags are parsed. RAPID_SEED or -rapid.seed overrides the seed,
// with 0 meaning a new one on every run. RAPID_CHECKS or -rapid.checks overrides the number of cases.
func Properties() {
	setDefault("rapid.seed", "RAPID_SEED", "1")
	if !testenv.Full {
		setDefault("rapid.checks", "RAPID_CHECKS", "10")
	}
}

// setDefault sets the named rapid flag to value, unless the environment variable overrides it.
func setDefault(name, variable, value string) {
	if _, chosen := os.LookupEnv(variable); chosen {
		return
	}
	if err := flag.Set(name, value); err != nil {
		panic(err) // rapid has renamed its flag
	}
}
