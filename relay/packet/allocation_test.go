package packet

import (
	"testing"

	"maille/relay"
)

func TestActiveEncodings(t *testing.T) {
	low, middle, high := relay.Spatial(0), relay.Spatial(1), relay.Spatial(2)
	for name, c := range map[string]struct {
		value []byte
		want  relay.LayerSet // empty if the value must be ignored
	}{
		"one":                   {[]byte{0x01, 0, 100}, low},
		"three":                 {[]byte{0x21, 0, 30, 45, 100}, low | middle | high},
		"without the middle":    {[]byte{0x20, 0x10, 0x10, 0, 30, 100}, low | high},
		"different masks":       {[]byte{0x10, 0x13}, low | middle},
		"without the lowest":    {value: []byte{0x10, 0x01}},
		"from another encoding": {value: []byte{0x61, 0}},
		"nothing active":        {value: []byte{0}},
		"truncated":             {value: []byte{0x20, 0x10}},
		"absent":                {},
	} {
		got, ok := ActiveEncodings(c.value)
		if ok != (c.want != relay.NoLayers) || ok && got != c.want {
			t.Errorf("%s: got %x, %t; want %x", name, got, ok, c.want)
		}
	}
}

func TestActiveEncodingsOfAnyShortValue(t *testing.T) {
	for first := range 256 {
		for size := range 4 {
			got, _ := ActiveEncodings([]byte{byte(first), 0xff, 0xff}[:size])
			if got&^relay.AllLayers != 0 {
				t.Errorf("%d bytes that start with %#x give the layers %x", size, first, got)
			}
		}
	}
}
