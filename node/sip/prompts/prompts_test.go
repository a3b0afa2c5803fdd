package prompts

import (
	"strings"
	"testing"
	"time"

	"maille/node/sip/dsp"
)

// level returns the average speech level of a clip, ignoring pauses.
func level(c dsp.Clip) (sum int) {
	var f dsp.Frame
	frames := 0
	for i := 0; c.Frame(i, &f); i++ {
		if l, _ := new(dsp.Detector).Measure(&f); l < 40 {
			sum += int(l)
			frames++
		}
	}
	return sum / max(frames, 1)
}

func TestPromptsHaveEvenLoudness(t *testing.T) {
	for _, language := range []string{"en", "fr"} {
		clips, _, err := Load(language, "")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range Names {
			c := clips[name]
			if d := c.Duration(); d < time.Second || d > 12*time.Second {
				t.Errorf("%s/%s lasts %v", language, name, d)
			}
			if l := level(c); name != Melody && (l < 20 || l > 25) {
				t.Errorf("%s/%s has the level -%d dBov", language, name, l)
			}
		}
	}
}

func TestUnknownLanguage(t *testing.T) {
	for _, language := range []string{"", ".", "de", "../fr"} {
		if _, _, err := Load(language, ""); err == nil || !strings.Contains(err.Error(), "en or fr") {
			t.Errorf("%q: error is %v", language, err)
		}
	}
}
