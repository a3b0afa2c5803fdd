package twcc

import (
	"slices"
	"testing"
)

// The fourth status symbol is reserved, and has no receive delta.
func TestReservedSymbolHasNoDelta(t *testing.T) {
	for name, c := range map[string]struct {
		body []byte
		want []bool
	}{
		"status vector": {[]byte{0b11_11_01_11, 0, 4}, []bool{false, true, false}},
		"run length":    {[]byte{0b0_11_00000, 3}, []bool{false, false, false}},
	} {
		var r Reader
		if err := r.Reset(append([]byte{0, 1, 0, 3, 0, 0, 0, 0}, c.body...)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var received []bool
		for r.Next() {
			received = append(received, r.Received)
		}
		if !slices.Equal(received, c.want) {
			t.Errorf("%s: received %v, want %v", name, received, c.want)
		}
	}
}
