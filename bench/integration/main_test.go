package integration

import (
	"flag"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"maille/bench/fasttest"
)

// exhaustive runs tests at their full size instead of a sample. `make exhaustive` sets it.
var exhaustive = os.Getenv("EXHAUSTIVE") != ""

var long = flag.Bool("long", exhaustive, "run the tests whose names start with TestLong at their full length")

// onlyIfLong leaves a test to the acceptance group "simulation", which selects it by the prefix TestLong.
func onlyIfLong(t *testing.T) {
	t.Helper()
	if !strings.HasPrefix(t.Name(), "TestLong") {
		t.Fatal("no job would run this test; start its name with TestLong")
	}
	if !*long {
		t.Skip("takes more than 10 s; run it with -long")
	}
}

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return // every test here runs complete nodes
	}
	fasttest.UseMemory()
	fasttest.UseOneThread()
	goleak.VerifyTestMain(m)
}
