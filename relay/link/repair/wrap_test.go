package repair

import "testing"

// A packet that is wrongly announced as omitted is not repaired if it is lost.
func TestOmissionIsNotRepeatedInLaterCycles(t *testing.T) {
	for _, pause := range []int{0, 20_000, 40_000} {
		var l Omissions
		l.Add(65535, 0)
		l.Add(0, 0)
		if n := l.Before(1); n != 2 {
			t.Fatalf("%d packets omitted, want 2", n)
		}
		for seq := 2 + pause; seq < 3<<16; seq++ {
			if n := l.Before(uint16(seq)); n != 0 {
				t.Fatalf("pause of %d packets: %d packets omitted before packet %d", pause, n, seq)
			}
		}
	}
}

// The upper temporal layer, every second packet, is skipped for almost one cycle of sequence numbers.
func TestResumedLayerIsNotTakenForDuplicates(t *testing.T) {
	var c Chain
	var prev uint16
	for n := range 70_000 {
		if n%2 == 1 && n > 2000 && n < 67_000 {
			continue
		}
		c.Receive(uint16(n), prev, n > 0, int64(n)*int64(ms))
		prev = uint16(n)
	}
	if c.Duplicates != 0 {
		t.Errorf("%d packets dropped as duplicates", c.Duplicates)
	}
}
