package integration

import (
	"flag"
	"os"
	"testing"

	"go.uber.org/goleak"

	"maille/bench/fasttest"
)

// exhaustive sends every API boundary value, which is too slow even for fasttest.Full. `make exhaustive` sets it.
var exhaustive = os.Getenv("EXHAUSTIVE") != ""

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return // every test here runs complete nodes
	}
	fasttest.UseWorkers()
	fasttest.UseMemory()
	fasttest.UseOneThread()
	goleak.VerifyTestMain(m)
}
