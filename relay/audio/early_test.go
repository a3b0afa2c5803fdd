package audio

import (
	"slices"
	"testing"

	"maille/relay"
	"maille/relay/track"
)

// loudPackets is a sink that notes the packets with speech that it gets.
type loudPackets []int

func (l *loudPackets) Push(p *relay.Packet) {
	if p.Level == talking {
		*l = append(*l, int(p.Seq))
	}
}
func (*loudPackets) Clock(relay.Clock) {}
func (*loudPackets) Close()            {}

func TestSpeechBeforeTheUnmuteMessage(t *testing.T) {
	const nothing = 0 // as a level, stands for no packet
	silent, word := levelsFor(silence, 1000), levelsFor(talking, 400)
	for name, c := range map[string]struct {
		muted           []uint8 // what arrives while the node has the track muted
		unknown, byHost bool
		want            int // packets of speech that a subscriber gets
	}{
		"after digital silence":  {muted: slices.Concat(silent, word), want: len(word)},
		"after no packets":       {muted: slices.Concat(levelsFor(nothing, 1000), word), want: len(word)},
		"2 s late":               {muted: slices.Concat(silent, word, silent, silent), want: len(word)},
		"over 3 s late":          {muted: slices.Concat(silent, word, levelsFor(nothing, 3000))},
		"never silenced":         {muted: slices.Concat(levelsFor(roomTone, 1000), word)},
		"once sent while muted":  {muted: slices.Concat(silent, word, silent, silent, silent, word)},
		"sent on after the mute": {muted: slices.Concat(word, silent, word)},
		"the mute overtook a word's end": {
			muted: slices.Concat(levelsFor(roomTone, 100), silent, word),
			want:  len(word),
		},
		"an unknown client": {muted: slices.Concat(silent, word), unknown: true},
		"muted by a host":   {muted: slices.Concat(silent, word), byHost: true},
	} {
		now := turnStart
		mic := track.New("TR_mic", relay.Audio, "audio/opus", track.WithClock(func() int64 { return now }))
		gate := NewGate(NewRanking(Default).Add("ann", false), nil)
		if !c.unknown {
			gate.ExpectSilence()
		}
		mic.SetClassifier(gate)
		var heard, recorded loudPackets
		mic.Attach(&heard, relay.Layer(0, Loud))
		mic.Attach(&recorded, relay.UpTo(0, Silent))
		for n, level := range slices.Concat([]uint8{roomTone}, c.muted) {
			if now += frame; level != nothing {
				mic.Push(turnPacket(n, level, now))
			}
			gate.Mute(true)
		}
		if len(heard) > 0 {
			t.Errorf("%s: %d packets are forwarded before the unmute", name, len(heard))
		}
		mic.Mute(c.byHost)
		gate.Mute(false)
		mic.Mute(false)
		mic.DeliverHeld()
		if len(heard) != c.want || !slices.IsSorted(heard) || c.want > 0 && !slices.Equal(heard, recorded) {
			t.Errorf("%s: a subscriber gets %v and a recorder %v, want %d packets", name, heard, recorded, c.want)
		}
		mic.Close()
	}
}
