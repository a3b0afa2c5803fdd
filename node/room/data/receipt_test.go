package data

import (
	"slices"
	"testing"
)

func TestReceiptsCoverNoLostPacket(t *testing.T) {
	const published = 4
	for name, c := range map[string]struct{ arrive, want []uint32 }{
		"in order":                          {[]uint32{5, 6}, []uint32{5, 6}},
		"two are lost and resent":           {[]uint32{7, 8, 5, 6, 7, 8}, []uint32{5, 6, 7, 8}},
		"another node acknowledged the gap": {[]uint32{7, 8, 7, 8}, []uint32{7, 8}},
	} {
		var r receipt
		got := slices.DeleteFunc(c.arrive, func(sequence uint32) bool { return !r.inSequence(sequence, published, false) })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: accepted %v, want %v", name, got, c.want)
		}
	}
}
