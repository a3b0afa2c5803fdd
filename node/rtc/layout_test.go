package rtc

import (
	"strings"
	"testing"

	"maille/node/rtc/sdp"
)

func TestLayoutFormat(t *testing.T) {
	for layout, valid := range map[string]bool{
		"d": true, "avdv 2=urn:x 1=urn:y": true,
		"ax": false, "d 0=urn:x": false, "d 200=urn:x": false, "d urn:x": false,
		strings.Repeat("a", sdp.MaxSections+1):      false,
		"d 1=" + strings.Repeat("x", maxLayoutSize): false,
	} {
		var p Peer
		if err := p.ResumeLayout(layout); (err == nil) != valid || valid && p.Layout() != layout {
			t.Errorf("%.40q: restored as %q, error %v", layout, p.Layout(), err)
		}
	}
}

func FuzzLayout(f *testing.F) {
	f.Add("avdv 2=urn:x 1=urn:y")
	f.Fuzz(func(t *testing.T, layout string) {
		if sections, _, _ := parseLayout(layout); len(sections) > sdp.MaxSections {
			t.Errorf("%d sections", len(sections))
		}
	})
}
