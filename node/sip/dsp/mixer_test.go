package dsp

import "testing"

func TestMixerDoesNotClip(t *testing.T) {
	var m Mixer
	var f Frame
	for i := range 100 {
		for _, id := range []string{"a", "b", "c"} {
			m.Add(id, speech(i))
		}
		if !m.Mix(&f) {
			t.Fatal("the mix is silent")
		}
		for _, v := range f {
			if i > 1 && max(v, -v) > limiterCeiling+0.05 {
				t.Fatalf("frame %d has a sample of %v", i, v)
			}
		}
	}
	if m.Mix(&f) {
		t.Error("the mix is not silent after all sources left")
	}
}

// A source that starts or stops in the middle of a word does not cause a click.
func TestMixerFades(t *testing.T) {
	var m Mixer
	last, jump, usual := float32(0), float32(0), float32(0)
	for i := range 200 {
		s, f := speech(i), new(Frame)
		for j := 1; j < FrameSize; j++ {
			usual = max(usual, s[j]-s[j-1], s[j-1]-s[j])
		}
		if i%7 < 4 {
			m.Add("a", s)
		}
		m.Mix(f)
		for _, v := range f {
			jump, last = max(jump, v-last, last-v), v
		}
	}
	if jump > 1.1*usual {
		t.Errorf("samples jump by %.3f, in the voice by %.3f", jump, usual)
	}
}
