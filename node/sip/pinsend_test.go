package sip

import (
	"maps"
	"testing"

	"maille/node/sip/dsp"
)

func TestPINSender(t *testing.T) {
	for name, tt := range map[string]struct {
		pin     string
		audible func(frame int) bool
		want    map[int]string // by frame
	}{
		"a short PIN":     {"42#", func(i int) bool { return i >= 20 && i < 200 }, map[int]string{20: "42#"}},
		"a long PIN":      {"0123456789#", func(i int) bool { return i >= 20 && i < 200 }, map[int]string{20: "0123456789", 249: "#"}},
		"two sentences":   {"012345678901#", func(i int) bool { return i < 60 || i >= 100 && i < 200 }, map[int]string{0: "0123456789", 249: "01#"}},
		"no prompt":       {"0123456789#", func(int) bool { return false }, map[int]string{399: "0123456789#"}},
		"endless prompts": {"0123456789#", func(int) bool { return true }, map[int]string{0: "0123456789", 399: "#"}},
	} {
		e, got := pinSender{digits: tt.pin}, make(map[int]string)
		for i := range 2 * promptWaitFrames {
			var f dsp.Frame
			if tt.audible(i) {
				ringback(0, &f)
			}
			if digits := e.next(&f); digits != "" {
				got[i] = digits
			}
		}
		if !maps.Equal(got, tt.want) {
			t.Errorf("%s: sent %v, want %v", name, got, tt.want)
		}
	}
}
