package subtitles

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"maille/node/subtitles/asr"
)

// diarize takes each sample for half a second of the voice with that value. Like real servers, it labels voices in the
// order in which they appear.
func diarize(pcm []int16) (turns []asr.Segment, _ error) {
	var seen []int16
	for i, v := range pcm {
		if v == 0 {
			continue
		}
		if !slices.Contains(seen, v) {
			seen = append(seen, v)
		}
		if i == 0 || pcm[i-1] != v {
			turns = append(turns, asr.Segment{Start: time.Duration(i) * time.Second / 2, Speaker: fmt.Sprint(slices.Index(seen, v))})
		}
		turns[len(turns)-1].End = time.Duration(i+1) * time.Second / 2
	}
	return turns, nil
}

func TestNumbersHoldAcrossUtterances(t *testing.T) {
	s := voiceSet{Rate: 2}
	for _, c := range [][2]string{
		{"aaaaaaaa", "1"}, {"bbbb", "2"}, {"bbaab", "212"}, {"c", "0"}, {"cccaa", "31"}, {"dddeeefff", "456"}, {"ggghhhb", "702"},
	} {
		var pcm []int16
		for _, voice := range c[0] {
			pcm = append(pcm, int16(voice))
		}
		turns, _ := diarize(pcm)
		numbers, err := s.Identify(pcm, turns, diarize)
		got := ""
		for _, turn := range turns {
			got += fmt.Sprint(numbers[turn.Speaker])
		}
		if got != c[1] || err != nil {
			t.Errorf("%s: got %s, want %s: %v", c[0], got, c[1], err)
		}
	}
	numbers, _ := s.Identify([]int16{'b'}, []asr.Segment{{End: time.Second, Speaker: "A"}}, func([]int16) ([]asr.Segment, error) {
		return []asr.Segment{{End: time.Minute, Speaker: "A"}}, nil
	})
	if len(numbers) > 0 {
		t.Errorf("a server that confuses all voices gave %v", numbers)
	}
}
