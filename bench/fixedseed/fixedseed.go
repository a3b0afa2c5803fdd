// Package fixedseed makes property tests use the same cases in every run. Test files that import pgregory.net/rapid
// also import this package, for its side effect.
//
// Set RAPID_SEED or -rapid.seed to use a different seed. A seed of 0 generates new cases in every run.
package fixedseed

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // registers the flags that init sets
)

func init() {
	for _, f := range []struct{ name, env, value string }{
		{"rapid.seed", "RAPID_SEED", "1"}, // any value except 0
		// By default rapid saves a failing case to a file, which can only reproduce the failure on this machine. The
		// seed in the failure message reproduces it on any machine.
		{"rapid.nofailfile", "RAPID_NOFAILFILE", "true"},
	} {
		if _, chosen := os.LookupEnv(f.env); chosen {
			continue
		}
		if err := flag.Set(f.name, f.value); err != nil {
			panic(err)
		}
	}
}
