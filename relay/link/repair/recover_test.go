package repair

import (
	"testing"

	"maille/relay"
)

func TestRecoveryIsNoRepair(t *testing.T) {
	for _, requested := range []bool{false, true} {
		c := NewChain(relay.Video)
		c.Receive(1, 0, false, 0)
		c.Receive(4, 3, true, 0)
		if requested {
			c.RequestDue(minReorderWait, int64(100*ms), 0, func(uint16, uint32) {})
		}
		c.Recover(3, 2, true, minReorderWait)
		c.Recover(2, 1, true, minReorderWait)
		if len(c.gaps) > 0 || c.Received != 4 || c.Repaired+c.Lost > 0 {
			t.Errorf("gaps %v, received %d, repaired %d, lost %d", c.gaps, c.Received, c.Repaired, c.Lost)
		}
	}
}
