package path

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

const (
	ms = time.Millisecond
	// probeInterval is how often package link calls the Decide methods.
	probeInterval = 200 * ms
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
