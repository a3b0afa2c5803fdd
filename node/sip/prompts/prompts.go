// Package prompts contains the audio that is played to callers: voice prompts in English and French, and hold music.
//
// The prompts were generated with text-to-speech (see speak.py and CREDITS.md). An operator can override them by
// placing a WAV or Ogg Opus file with the prompt's name in a directory, for example code.wav.
package prompts

import (
	"embed"
	"fmt"
	"maps"
	"sync"

	"maille/node/sip/dsp"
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

	Recorded    Name = "recorded"    // the meeting is being recorded or streamed
	Transcribed Name = "transcribed" // the meeting is being transcribed

	Group       Name = "group"       // the caller is in a breakout room; *0 calls a host
	HostCalled  Name = "called"      // the hosts were asked to come
	Poll        Name = "poll"        // a poll is open; press the number of a choice
	Vote        Name = "vote"        // a formal vote is open; press 1 for, 2 against, 3 to abstain
	Voted       Name = "voted"       // the ballot counts
	NoBallot    Name = "noballot"    // the caller has voted already, may not vote, or is too late
	Unconfirmed Name = "unconfirmed" // the request could not be confirmed; try again
)

// Names lists all prompts, including the hold music.
var Names = []Name{
	Code, Wrong, Early, Wait, Tries, Joined, Muted, Unmuted, Recorded, Transcribed, Ended, Bye, Melody,
	Group, HostCalled, Poll, Vote, Voted, NoBallot, Unconfirmed,
}

//go:embed en/*.opus fr/*.opus
var files embed.FS

// Load returns all prompts in the given language, "en" or "fr". If dir is not empty, files in that directory override
// the built-in prompts. The warnings name whatever in dir callers will not hear. The clips must not be modified.
func Load(language, dir string) (clips map[Name]dsp.Clip, warnings []string, err error) {
	decode := builtin[language]
	if decode == nil {
		return nil, nil, fmt.Errorf("no voice prompts are available in language %q: use en or fr", language)
	}
	defaults, err := decode()
	if err != nil {
		return nil, nil, err
	}
	custom, warnings, err := loadCustom(dir)
	if err != nil {
		return nil, nil, err
	}
	clips = maps.Clone(defaults)
	maps.Copy(clips, custom)
	return clips, warnings, nil
}

// builtin returns the built-in prompts, by language. Decoding takes about 100 ms, so the nodes of a process share it.
var builtin = map[string]func() (map[Name]dsp.Clip, error){"en": decodeOnce("en"), "fr": decodeOnce("fr")}

func decodeOnce(language string) func() (map[Name]dsp.Clip, error) {
	return sync.OnceValues(func() (map[Name]dsp.Clip, error) {
		out := map[Name]dsp.Clip{Melody: melody()}
		for _, name := range Names {
			if name == Melody {
				continue
			}
			file, err := files.ReadFile(language + "/" + string(name) + ".opus")
			if err != nil {
				return nil, err
			}
			if out[name], err = dsp.ReadClip(file); err != nil {
				return nil, err
			}
		}
		return out, nil
	})
}
