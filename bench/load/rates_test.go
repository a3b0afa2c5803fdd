package load

import (
	"testing"
	"time"
)

func TestPageRatesSaveAboutAThird(t *testing.T) {
	frameSize := func(pageRates bool) (total int) {
		s := &source{interval: time.Second / 20}
		if err := s.loadVideo(1, 0, &Plan{Codec: "vp8", PageRates: pageRates}); err != nil {
			t.Fatal(err)
		}
		for _, size := range s.sizes {
			total += size
		}
		return total
	}
	if page, sdk := frameSize(true), frameSize(false); page < sdk/2 || page > sdk*7/10 {
		t.Errorf("frames of %d bytes like the page, and of %d like an SDK", page, sdk)
	}
}
