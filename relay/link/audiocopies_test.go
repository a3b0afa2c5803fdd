package link

import (
	"testing"

	"maille/relay"
	"maille/relay/track"
)

func TestAudioCopiesInQUIC(t *testing.T) {
	for mime, want := range map[string]int{"audio/opus": 10, "audio/red": 5} {
		out := &outStream{s: bareSession(t), track: track.New("TR_a", relay.Audio, mime)}
		var copies audioCopies
		copies.adapt(.05)
		for seq := range uint16(10) {
			copies.add(entry{p: fill(seq, 80), out: out}, 0, false, 1)
		}
		if got := copies.waiting.Len(); got != want {
			t.Errorf("%s: %d copies of 10 packets, want %d", mime, got, want)
		}
		out.track.Close()
	}
}
