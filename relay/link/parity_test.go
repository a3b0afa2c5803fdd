package link

import (
	"bytes"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/track"
	"maille/relay/wire"
)

// bareParityLink returns two sessions without a network, and the ends of a video stream between them. The sender has
// unlimited credit for parity. Its datagrams stay in its lane.
func bareParityLink(t *testing.T) (from, to *Session, o *outStream, got *sink) {
	from, to = bareSession(t), bareSession(t)
	from.parity.ratioBits.Store(math.Float64bits(1000))
	here, got := track.New("TR_v", relay.Video, ""), new(sink)
	here.Attach(got, relay.AllLayers)
	o, err := from.outgoing.open(&opening{handle: to.Pull(TrackRef{ID: "TR_v"}, here).handle, ref: TrackRef{ID: "TR_v"}})
	if err != nil {
		t.Fatal(err)
	}
	o.setLayers(relay.AllLayers)
	t.Cleanup(here.Close)
	return from, to, o, got
}

// Packets around the size at which a datagram is full are recovered from parity alone, which fits the size limit too.
func TestParityCoversFullDatagrams(t *testing.T) {
	for _, limit := range []int{wire.MaxDatagram, 1100} {
		from, to, o, got := bareParityLink(t)
		via := withBareLane(from, limit)
		b, now := &bundler{s: from}, relay.Now()
		for i := range 40 {
			sent := fill(uint16(i), limit-40+i)
			from.queue.push(entry{p: sent, out: o, at: now})
			for more := true; more; now += int64(ms) {
				_, more = b.step(now)
				b.sendParity(via, now)
			}
			for _, d := range via.sent() {
				if len(d) > limit {
					t.Fatalf("datagram of %d bytes, limit %d", len(d), limit)
				}
				if wire.TypeOf(d) == wire.TypeParity {
					to.lanes.control.receive(d, now, now)
				}
			}
			if got.len() != i+1 || !bytes.Equal(got.packets[i].Payload, sent.Payload) {
				t.Fatalf("limit %d: packet of %d bytes was not recovered", limit, len(sent.Payload))
			}
		}
	}
}

// A lossy path has room for the video and its retransmissions, but not for all the parity that its loss calls for.
func TestParityYieldsToVideo(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 4, videoPPS: 125, size: 1198, audios: 1, warm: 4 * time.Second, measured: 15 * time.Second}
		x := deliver(t, conditions{Delay: 50 * ms, Loss: .03, Rate: 5.7e6, Queue: 700_000}, ld, nil)
		x.log(t)
		if x.a.ParityBytes == 0 || x.video.share() < .99 || x.audio.at(.95) > 150*ms {
			t.Errorf("%d bytes of parity, video %v, audio %v", x.a.ParityBytes, &x.video, &x.audio)
		}
	})
}
