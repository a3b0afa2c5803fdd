package audio

import (
	"slices"
	"testing"

	"maille/relay"
	"maille/relay/track"
)

func TestSoundsUnmuted(t *testing.T) {
	silent, word := levelsFor(silence, 1000), levelsFor(talking, 400)
	for name, c := range map[string]struct {
		muted   []uint8 // what arrives while the node has the track muted
		unknown bool
		want    bool
	}{
		"silence":                   {muted: silent},
		"speech after silence":      {muted: slices.Concat(silent, word), want: true},
		"longer than it is held":    {muted: slices.Concat(silent, levelsFor(talking, 5000)), want: true},
		"a click":                   {muted: slices.Concat(silent, levelsFor(talking, 100))},
		"the mute overtook a word":  {muted: slices.Concat(word, silent)},
		"a client that never stops": {muted: levelsFor(talking, 5000)},
		"an unknown client":         {muted: slices.Concat(silent, word), unknown: true},
	} {
		now := turnStart
		mic := track.New("TR_mic", relay.Audio, "audio/opus", track.WithClock(func() int64 { return now }))
		gate := NewGate(nil, nil)
		if !c.unknown {
			gate.ExpectSilence()
		}
		mic.SetClassifier(gate)
		for n, level := range slices.Concat([]uint8{roomTone}, c.muted) {
			now += frame
			mic.Push(turnPacket(n, level, now))
			gate.Mute(true)
		}
		if got := gate.SoundsUnmuted(); got != c.want || gate.SoundsUnmuted() {
			t.Errorf("%s: got %t, want %t once", name, got, c.want)
		}
		mic.Close()
	}
}
