package repair

import (
	"testing"

	"maille/relay"
)

func TestRecoveryIsNeitherReorderingNorRepair(t *testing.T) {
	for _, requested := range []bool{false, true} {
		c := NewChain(relay.Video)
		c.Receive(1, 0, false, 0)
		c.Receive(4, 3, true, 0)
		if requested {
			c.RequestDue(minReorderWait, int64(100*ms), func(uint16, uint32) {})
		}
		c.Recover(3, 2, true, minReorderWait)
		c.Recover(2, 1, true, minReorderWait)
		if len(c.gaps) > 0 || c.Received != 4 || c.Repaired+c.Lost > 0 || c.reorderWait != minReorderWait {
			t.Errorf("gaps %v, received %d, repaired %d, lost %d, wait %d", c.gaps, c.Received, c.Repaired, c.Lost, c.reorderWait)
		}
	}
}
