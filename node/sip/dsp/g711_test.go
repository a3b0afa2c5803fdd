package dsp

import "testing"

// Values are from the tables of ITU-T G.711, scaled to 16 bits.
func TestG711(t *testing.T) {
	for b, want := range map[byte]int{0x2a: -32256, 0xaa: 32256, 0x55: -8, 0xd5: 8, 0x00: -5504, 0x80: 5504} {
		if got := fromALaw(b); got != want {
			t.Errorf("A-law %#x = %d, want %d", b, got, want)
		}
	}
	for b, want := range map[byte]int{0x00: -32124, 0x80: 32124, 0xff: 0, 0x7f: 0, 0xfe: 8, 0xef: 132} {
		if got := fromULaw(b); got != want {
			t.Errorf("mu-law %#x = %d, want %d", b, got, want)
		}
	}
}

func TestG711RoundTrip(t *testing.T) {
	for i := range 256 {
		b := byte(i)
		if got := toALaw(fromALaw(b)); got != b {
			t.Errorf("A-law %#x becomes %#x", b, got)
		}
		if got := toULaw(fromULaw(b)); got != b && b != 0x7f { // mu-law has two codes for zero
			t.Errorf("mu-law %#x becomes %#x", b, got)
		}
	}
	for v := -32768; v < 32768; v++ {
		if d := fromALaw(toALaw(v)) - v; max(d, -d) > 8+max(v, -v)/32 {
			t.Fatalf("A-law: %d is off by %d", v, d)
		}
		if d := fromULaw(toULaw(v)) - v; max(d, -d) > 4+max(v, -v)/30 && max(v, -v) < 32124 {
			t.Fatalf("mu-law: %d is off by %d", v, d)
		}
	}
}
