package admin

import (
	"testing"
	"time"

	"maille/node/config"
)

func TestDrainLimit(t *testing.T) {
	for drainS, want := range map[uint32]time.Duration{0: 25 * time.Second, 5: 5 * time.Second} {
		if got := drainLimit(config.Config{DrainS: drainS}); got != want {
			t.Errorf("drain_s %d: %s, want %s", drainS, got, want)
		}
	}
}
