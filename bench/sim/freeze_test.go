package sim

import (
	"testing"
	"time"
)

func TestFrozenHostKeepsItsConnections(t *testing.T) {
	inBubble(t, Path{Delay: 40 * time.Millisecond}, func(t *testing.T, n *Network, a, b *Host) {
		const frozen = 2 * userTimeout
		start := time.Now()
		n.Freeze("b", frozen)
		c, s := connect(t, a, b)
		if _, err := c.Write([]byte("ping")); err != nil || time.Since(start) > time.Second {
			t.Fatalf("wrote after %v: %v", time.Since(start), err)
		}
		if _, err := s.Read(make([]byte, 4)); err != nil || time.Since(start) != frozen {
			t.Errorf("read after %v: %v", time.Since(start), err)
		}
	})
}
