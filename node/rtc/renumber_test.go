package rtc

import (
	"encoding/binary"
	"testing"
)

// feedbackHeader returns the start of a transport-cc report that covers count sequence numbers from base.
func feedbackHeader(base, count uint16) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(nil, base), count)
}

func TestRenumberAfterTakeover(t *testing.T) {
	for _, c := range []struct {
		name         string
		sent         uint32
		base, count  uint16
		renumberings bool
		next         uint16
	}{
		{"previous node's numbers", 12, 1, 3020, true, 3020},
		{"own numbers only", 12, 1, 12, false, 12},
		{"own numbers, some in flight", 12, 1, 9, false, 12},
		{"own numbers after a wrap", 65540, 65530, 10, false, 4},
		{"across the wrap", 65530, 65529, 20, true, 12},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := pathToClient{renumberings: maxRenumberings}
			p.next.Store(c.sent)
			got := p.renumber(feedbackHeader(c.base, c.count))
			if next := uint16(p.next.Load()); got != c.renumberings || next != c.next {
				t.Errorf("skipped %t to %d; want %t and %d", got, next, c.renumberings, c.next)
			}
		})
	}
}

func TestRenumberIsLimited(t *testing.T) {
	p := pathToClient{renumberings: maxRenumberings}
	moved := 0
	for p.renumber(feedbackHeader(uint16(p.next.Load())+1, 1000)) {
		if moved++; moved > maxRenumberings {
			t.Fatalf("moved %d times", moved)
		}
	}
	if moved != maxRenumberings {
		t.Errorf("moved %d times", moved)
	}
}

func TestNoRenumberWithoutTakeover(t *testing.T) {
	var p pathToClient
	p.next.Store(12)
	if p.renumber(feedbackHeader(1, 3020)) || p.next.Load() != 12 {
		t.Errorf("next number %d", p.next.Load())
	}
}
