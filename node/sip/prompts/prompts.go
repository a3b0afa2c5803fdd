// Package prompts contains the audio that is played to callers: voice prompts in English and French, and hold music.
//
// The prompts were generated with text-to-speech (see speak.py and CREDITS.md). An operator can override them by
// placing NAME.wav or NAME.opus in a directory, for example code.wav.
package prompts

import (
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"maille/node/sip/audio"
)

// Name identifies a prompt and is the base name of its file.
type Name string

// The available prompts.
const (
	Code    Name = "code"    // welcome; enter the meeting's PIN, followed by #
	Wrong   Name = "wrong"   // the PIN matches no meeting; enter it again
	Early   Name = "early"   // no meeting with this PIN has started; hold, or press * to enter another PIN
	Wait    Name = "wait"    // the meeting has not started; please hold
	Tries   Name = "tries"   // too many wrong PINs; the call ends
	Joined  Name = "joined"  // the caller has joined the meeting; *6 mutes
	Muted   Name = "muted"   // the caller is muted; *6 unmutes
	Unmuted Name = "unmuted" // the caller is unmuted
	Ended   Name = "ended"   // the meeting has ended; the call ends
	Bye     Name = "bye"     // the call ends
	Melody  Name = "melody"  // hold music, played in a loop
)

// Names lists all prompts, including the hold music.
var Names = []Name{Code, Wrong, Early, Wait, Tries, Joined, Muted, Unmuted, Ended, Bye, Melody}

//go:embed en/*.opus fr/*.opus
var files embed.FS

// maxFile is the maximum size of a custom prompt file in bytes, enough for 3 minutes of stereo audio.
const maxFile = 40 << 20

// Load returns all prompts in the given language, "en" or "fr". If dir is not empty, files in that directory override
// the built-in prompts. The clips must not be modified.
func Load(language, dir string) (map[Name]audio.Clip, error) {
	decode := builtin[language]
	if decode == nil {
		return nil, fmt.Errorf("no voice prompts are available in language %q: use en or fr", language)
	}
	clips, err := decode()
	if err != nil {
		return nil, err
	}
	out := make(map[Name]audio.Clip, len(Names))
	for _, name := range Names {
		if out[name], err = loadCustom(dir, name); err != nil {
			return nil, err
		}
		if out[name] == nil {
			out[name] = clips[name]
		}
	}
	return out, nil
}

// builtin returns the built-in prompts, by language. Decoding takes about 100 ms, so the nodes of a process share it.
var builtin = map[string]func() (map[Name]audio.Clip, error){"en": decodeOnce("en"), "fr": decodeOnce("fr")}

func decodeOnce(language string) func() (map[Name]audio.Clip, error) {
	return sync.OnceValues(func() (map[Name]audio.Clip, error) {
		out := map[Name]audio.Clip{Melody: melody()}
		for _, name := range Names {
			if name == Melody {
				continue
			}
			file, err := files.ReadFile(language + "/" + string(name) + ".opus")
			if err != nil {
				return nil, err
			}
			if out[name], err = audio.ReadClip(file); err != nil {
				return nil, err
			}
		}
		return out, nil
	})
}

// loadCustom reads the operator's file for a prompt. It returns nil if there is none.
func loadCustom(dir string, name Name) (audio.Clip, error) {
	if dir == "" {
		return nil, nil
	}
	for _, ext := range []string{".wav", ".opus"} {
		path := filepath.Join(dir, string(name)+ext)
		info, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if info.Size() > maxFile {
			return nil, fmt.Errorf("%s: larger than %d MB; use a shorter file", path, maxFile>>20)
		}
		file, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		clip, err := audio.ReadClip(file)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return clip, nil
	}
	return nil, nil
}
