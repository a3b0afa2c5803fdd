package integration

import (
	"flag"
	"os"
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
	goleak.VerifyTestMain(m)
}
