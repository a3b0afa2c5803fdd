package link

import (
	"testing"

	"maille/relay"
	"maille/relay/track"
)

func TestBlockedAudioIsDroppedAfterTimeout(t *testing.T) {
	s := &Session{}
	tr := track.New("TR_a", relay.Audio, "")
	defer tr.Close()
	b := &bundler{s: s}
	e := entry{p: relay.NewPacket(), out: &outStream{s: s, track: tr}, at: 1}
	if wait, more := b.keepAudio(e, e.at+maxAudioWait); more || wait != blockedWait || b.nextAudio().p != e.p {
		t.Fatal("audio is not kept")
	}
	if _, more := b.keepAudio(e, e.at+maxAudioWait+1); !more || b.leftoverAudio.p != nil || s.counters.drops[relay.DropSend].Load() != 1 {
		t.Error("audio that is too late is kept")
	}
}

// Padding never takes a datagram over the size limit, which is lower after the datagram size has been reduced.
func TestPaddingStaysBelowTheLimit(t *testing.T) {
	for _, c := range []struct {
		size, last, limit int
		want              bool
	}{{1180, 1190, 1200, true}, {1100, 1190, 1200, false}, {1160, 1180, 1163, false}, {1150, 1160, 1163, true}} {
		if got := worthPadding(c.size, c.last, c.limit); got != c.want {
			t.Errorf("%d bytes after %d of at most %d: %v", c.size, c.last, c.limit, got)
		}
	}
}
