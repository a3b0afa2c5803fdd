package score

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func near(a, b float64) bool { return math.Abs(a-b) < 1e-6 }

func voicedIn(spans ...Span) (v Voiced) {
	for _, s := range spans {
		for at := s.Start + frameTime/2; at < s.End; at += frameTime {
			v = append(v, at)
		}
	}
	return v
}

func TestOnlyLoudPeriodicAudioIsVoiced(t *testing.T) {
	random, pcm := rand.New(rand.NewPCG(1, 1)), make([]int16, 5*VoicedRate)
	for i := range VoicedRate {
		sawtooth := i%64 - 32 // 125 Hz
		pcm[i] = int16(random.IntN(16000) - 8000)
		pcm[VoicedRate+i] = int16(200 * sawtooth)
		pcm[2*VoicedRate+i] = int16(2 * sawtooth)
		pcm[3*VoicedRate+i] = 4000
	}
	v := FindVoiced(pcm, 10)
	if len(v) < 48 || v[0] < 11 || v[len(v)-1] > 12 {
		t.Errorf("voiced frames at %.2f, want those from 11 s to 12 s", v)
	}
}

func TestSpreadSkipsPauses(t *testing.T) {
	v, words := voicedIn(Span{1, 2}, Span{5, 6}, Span{9, 10}), []string{"é", "a", "bc"}
	if got, want := v.Spread(words, Span{0, 8}), []float64{1.5, 2, 6}; !slices.EqualFunc(got, want, near) {
		t.Errorf("the words end at %v, want %v", got, want)
	}
	if got, want := v.Spread(words, Span{20, 24}), []float64{21, 22, 24}; !slices.EqualFunc(got, want, near) {
		t.Errorf("without voiced frames, the words end at %v, want %v", got, want)
	}
}

func TestUnwritten(t *testing.T) {
	v := voicedIn(Span{0, 3}, Span{5, 5.6}, Span{5.9, 6.5}, Span{8, 8.8}, Span{10, 14})
	got := v.Unwritten([]Span{{0.2, 2.8}, {10, 11.7}})
	same := func(a, b Span) bool { return near(a.Start, b.Start) && near(a.End, b.End) }
	if want := []Span{{5, 6.5}, {12, 14}}; !slices.EqualFunc(got, want, same) {
		t.Errorf("unwritten %v, want %v", got, want)
	}
}
