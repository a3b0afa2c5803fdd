package loadtest

import (
	"encoding/json"
	"os"
	"testing"

	"go.uber.org/goleak"

	"maille/bench/load"
	"maille/bench/load/result"
)

// TestMain lets the test binary act as a fake "maille bench agent" that immediately returns a result with its plan's
// seed.
func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == "bench" && os.Args[2] == "agent" {
		var p load.Plan
		if err := json.NewDecoder(os.Stdin).Decode(&p); err != nil {
			os.Exit(1)
		}
		_ = json.NewEncoder(os.Stdout).Encode(message{Result: &result.Result{Seed: p.Seed}})
		os.Exit(0)
	}
	goleak.VerifyTestMain(m)
}
