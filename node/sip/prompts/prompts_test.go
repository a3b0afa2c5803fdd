package prompts

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/node/sip/audio"
)

// level returns the average speech level of a clip, ignoring pauses.
func level(c audio.Clip) (sum int) {
	var f audio.Frame
	frames := 0
	for i := 0; c.Frame(i, &f); i++ {
		if l, _ := new(audio.Detector).Measure(&f); l < 40 {
			sum += int(l)
			frames++
		}
	}
	return sum / max(frames, 1)
}

func TestPromptsHaveEvenLoudness(t *testing.T) {
	for _, language := range []string{"en", "fr"} {
		clips, err := Load(language, "")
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

func TestCustomFilesOverridePrompts(t *testing.T) {
	dir := t.TempDir()
	wav := []byte("RIFF\x00\x00\x00\x00WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x80\x3e\x00\x00\x02\x00\x10\x00data\x80\x3e\x00\x00")
	for range 8000 { // one second at 8 kHz
		wav = binary.LittleEndian.AppendUint16(wav, 8192)
	}
	write := func(name string, b []byte) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("code.wav", wav)
	clips, err := Load("fr", dir)
	if err != nil {
		t.Fatal(err)
	}
	if c := clips[Code]; c.Duration() != time.Second || c[audio.Rate/2] < 8150 || c[audio.Rate/2] > 8230 {
		t.Errorf("the custom file lasts %v and has the sample %d, want 1s and 8192", c.Duration(), c[audio.Rate/2])
	}
	for name, b := range map[string][]byte{"text": []byte("hello"), "cut": wav[:30], "half an Ogg file": []byte("OggS\x00")} {
		write("muted.wav", b)
		if _, err := Load("fr", dir); err == nil || !strings.Contains(err.Error(), "muted.wav: ") {
			t.Errorf("%s: error is %v", name, err)
		}
	}
}

func TestUnknownLanguage(t *testing.T) {
	for _, language := range []string{"", ".", "de", "../fr"} {
		if _, err := Load(language, ""); err == nil || !strings.Contains(err.Error(), "en or fr") {
			t.Errorf("%q: error is %v", language, err)
		}
	}
}
