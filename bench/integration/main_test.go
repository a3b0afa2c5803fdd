package integration

import (
	"flag"
	"os"
	"runtime"
	"testing"

	"go.uber.org/goleak"
)

// exhaustive runs tests at their full size instead of a sample. `make exhaustive` sets it.
var exhaustive = os.Getenv("EXHAUSTIVE") != ""

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return // every test here runs complete nodes
	}
	if !exhaustive {
		// Waking other threads for each timer costs a fifth of the CPU time. Nodes then have one shard; -cpu overrides this.
		runtime.GOMAXPROCS(1)
	}
	goleak.VerifyTestMain(m)
}
