package rtc

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
)

// The client supplies the previous node's description, so it is as untrusted as an offer. Parsing SSRCs takes quadratic time.
func TestFormerDescriptionIsBounded(t *testing.T) {
	const section = "m=video 9 UDP/TLS/RTP/SAVPF 96\r\n"
	var sources strings.Builder
	for ssrc := range 5000 {
		fmt.Fprintf(&sources, "a=ssrc:%d\r\n", ssrc+1)
	}
	for name, text := range map[string]string{
		"SSRCs":    section + sources.String(),
		"lines":    section + strings.Repeat("\n", 1<<20),
		"formats":  "m=video 9 UDP/TLS/RTP/SAVPF" + strings.Repeat(" 0", 1<<20),
		"sections": strings.Repeat(section, 2000),
	} {
		p := &Peer{engine: new(Engine), role: Duplex, done: make(chan struct{})}
		p.initParts()
		if err := p.Resume(Former{Ours: text}); !errors.Is(err, ErrLimit) {
			t.Errorf("too many %s: got %v", name, err)
		}
	}
}

func TestClientChannelsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		first, err := u.pc.CreateDataChannel("first", nil)
		w.check(err)
		u.negotiate()
		w.wait("open", func() bool { return first.ReadyState() == webrtc.DataChannelStateOpen })
		time.Sleep(time.Second)
		for opened := u.peer.data.opened.Load; opened() <= maxClientChannels; {
			if u.peer.closing() {
				t.Fatalf("closed after %d channels", opened())
			}
			before := opened()
			_, err := u.pc.CreateDataChannel(fmt.Sprint("channel-", before), nil)
			w.check(err)
			w.wait("the next channel", func() bool { return opened() > before })
		}
		w.wait("the peer to close", u.peer.closing)
	})
}
