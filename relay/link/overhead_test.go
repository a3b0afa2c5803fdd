package link

import (
	"testing"
	"testing/synctest"
	"time"
)

// The return path of a voice carries 25 reports a second, and the probes and their replies. If this fails after an
// upgrade of quic-go, adapt quicio/internals.go.
func TestVoiceNeedsLittleFeedback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const seconds = 10
		var packets []uint64
		ld := load{audios: 1, warm: time.Second, measured: seconds * time.Second}
		x := deliver(t, conditions{Delay: 20 * ms}, ld, func(p *pair, _ time.Duration) {
			b := p.b.Session("a")
			media, control := b.lanes.primary().conn.QUIC().ConnectionStats(), b.conn.ConnectionStats()
			packets = append(packets, media.PacketsSent+control.PacketsSent)
		})
		rate := (packets[10*seconds] - packets[0]) / seconds
		if rate > 48 || x.audio.share() < 1 {
			t.Errorf("%d packets a second return for audio of which %v", rate, &x.audio)
		}
	})
}
