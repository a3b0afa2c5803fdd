package prompts

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/node/sip/dsp"
)

func TestCustomFiles(t *testing.T) {
	wav := []byte("RIFF\x00\x00\x00\x00WAVEfmt \x10\x00\x00\x00\x01\x00\x01\x00\x40\x1f\x00\x00\x80\x3e\x00\x00\x02\x00\x10\x00data\x80\x3e\x00\x00")
	for range 8000 { // one second at 8 kHz
		wav = binary.LittleEndian.AppendUint16(wav, 8192)
	}
	opus, err := files.ReadFile("en/bye.opus")
	if err != nil {
		t.Fatal(err)
	}
	defaults, _, _ := Load("fr", "")
	english, _, _ := Load("en", "")
	type dir = map[string][]byte
	for name, c := range map[string]struct {
		files          dir // nil for no directory
		code           time.Duration
		warning, error string
	}{
		"WAV":                {files: dir{"code.wav": wav, ".DS_Store": nil}, code: time.Second},
		"upper case":         {files: dir{"Code.WAV": wav}, code: time.Second},
		"doubled extension":  {files: dir{"code.wav.wav": wav}, code: time.Second},
		"Opus in .ogg":       {files: dir{"code.ogg": opus}, code: english[Bye].Duration()},
		"two files":          {files: dir{"Code.ogg": opus, "code.wav": wav}, code: time.Second, warning: "Code.ogg is ignored in favour of code.wav"},
		"MP3":                {files: dir{"code.mp3": []byte("ID3")}, warning: "code.mp3 is not a .wav"},
		"mistyped name":      {files: dir{"cdoe.wav": wav}, warning: "cdoe.wav is not named after a prompt"},
		"mistyped directory": {warning: "no such file or directory"},
		"empty directory":    {files: dir{}, warning: "is empty"},
		"unreadable .ogg":    {files: dir{"code.ogg": []byte("OggS\x00")}, warning: "code.ogg: the Ogg file does not contain Opus"},
		"text":               {files: dir{"muted.wav": []byte("hello")}, error: "muted.wav: not a WAV"},
		"truncated":          {files: dir{"muted.wav": wav[:30]}, error: "muted.wav: the WAV file ends"},
		"too large":          {files: dir{"muted.wav": make([]byte, maxFile+1)}, error: "muted.wav: larger than"},
	} {
		t.Run(name, func(t *testing.T) {
			path := t.TempDir()
			if c.files == nil {
				path += "/missing"
			}
			for name, b := range c.files {
				if err := os.WriteFile(filepath.Join(path, name), b, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			clips, warnings, err := Load("fr", path)
			if c.error != "" || err != nil {
				if c.error == "" || err == nil || !strings.Contains(err.Error(), c.error) {
					t.Errorf("error is %v, want %q", err, c.error)
				}
				return
			}
			if got := strings.Join(warnings, "\n"); (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) {
				t.Errorf("warnings are %q, want %q", got, c.warning)
			}
			if c.code == 0 {
				c.code = defaults[Code].Duration()
			}
			if got := clips[Code]; got.Duration() != c.code || c.code == time.Second && (got[dsp.Rate/2] < 8150 || got[dsp.Rate/2] > 8230) {
				t.Errorf("the prompt lasts %v and has the sample %d, want %v", got.Duration(), got[dsp.Rate/2], c.code)
			}
		})
	}
}
