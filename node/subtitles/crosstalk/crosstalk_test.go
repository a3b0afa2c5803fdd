package crosstalk

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
)

const rate = dsp.Rate

func sentence(t *testing.T, language string) []int16 {
	clips, _, err := prompts.Load(language, "")
	if err != nil {
		t.Fatal(err)
	}
	return clips["code"]
}

// overheard returns a clip as another microphone picks it up: 15 dB weaker, with reflections and noise.
func overheard(pcm []int16) []int16 {
	out, random := make([]int16, len(pcm)), rand.New(rand.NewPCG(1, 2))
	for i := range out {
		v := 20 * random.NormFloat64()
		for _, path := range [][2]float64{{0.010, 0.16}, {0.033, 0.06}, {0.051, -0.05}, {0.087, 0.03}} {
			v += path[1] * float64(pcm[max(0, i-int(path[0]*rate))])
		}
		out[i] = int16(v)
	}
	return out
}

func word(pitch float64) []int16 {
	pcm, phase := make([]int16, rate*4/10), 0.0
	for i := range pcm {
		progress := float64(i) / float64(len(pcm))
		phase += 2 * math.Pi * pitch * (1 - 0.2*progress) / rate
		for harmonic := 1.0; harmonic <= 12; harmonic++ {
			pcm[i] += int16(5000 * math.Sin(math.Pi*progress) * math.Sin(harmonic*phase) / harmonic)
		}
	}
	return pcm
}

func TestRemove(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	english, french := sentence(t, "en"), sentence(t, "fr")
	for name, c := range map[string]struct {
		own, other []int16
		removed    bool
	}{
		"a copy":                   {overheard(english), english, true},
		"a copy of one word":       {overheard(word(140)), word(140), true},
		"the original":             {english, overheard(english), false},
		"equally loud":             {english, english, false},
		"another, quieter speaker": {overheard(french), english, false},
		"the same word together":   {overheard(word(170)), word(140), false},
		"no audio yet":             {english, nil, false},
	} {
		got := Remove(Clip{time.UnixMilli(130), c.own},
			[]Clip{{time.UnixMilli(0), c.other}}, rate)
		if c.removed && got != nil || !c.removed && !slices.Equal(got, c.own) {
			t.Errorf("%s: want removed = %t", name, c.removed)
		}
	}
}

func TestReplyRemains(t *testing.T) {
	question, reply := sentence(t, "en"), word(120)
	got := Remove(Clip{PCM: slices.Concat(overheard(question), reply)},
		[]Clip{{PCM: question}}, rate)
	if got == nil || slices.Max(got[:len(question)-rate/2]) != 0 || !slices.Equal(got[len(question):], reply) {
		t.Error("want silence, and then the reply")
	}
}
