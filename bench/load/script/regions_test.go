package script

import (
	"slices"
	"testing"
	"time"
)

func TestEveryRegionIsWatchedAndEveryMicrophoneSpeaks(t *testing.T) {
	spec := Spec{Turn: 2 * time.Second}
	for region, people := range []int{60, 50, 40} {
		member := Member{Region: region, Camera: On, Microphone: Muted}
		spec.Members = append(spec.Members, slices.Repeat([]Member{member}, people)...)
	}
	s := New(spec)
	for page := range slices.Chunk(s.Videos(nil, "4x4", 0), 16) {
		regions := make(map[int]bool)
		for _, v := range page {
			regions[s.Members[v.Member].Region] = true
		}
		if len(regions) != 3 {
			t.Errorf("the page %v shows only the regions %v", page, regions)
		}
	}
	var speakers []int
	for turn := range time.Duration(150) {
		speakers = s.Speakers(speakers, 51*time.Second+turn*spec.Turn)
	}
	slices.Sort(speakers)
	if got := len(slices.Compact(speakers)); got != 150 {
		t.Errorf("%d microphones spoke in one round", got)
	}
}
