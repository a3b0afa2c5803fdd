package rtc

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/rtpio"
	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/packet"
	"maille/relay/track"
)

func TestLibwebrtcRenegotiatesWhenUplinkCongestionEnds(t *testing.T) {
	for libwebrtc, want := range map[bool]int{true: 1, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestEnv(t)
			defer w.close()
			c := newSlowClient(w, 0)
			c.peer.options.Libwebrtc = libwebrtc
			r := reader{pub: &publication{peer: c.peer, track: track.New("TR_V", relay.Video, webrtc.MimeTypeVP8)}}
			now, sections := w.now(), len(c.kinds)
			for _, phase := range []struct {
				size  int
				queue float64
			}{{1200, 0}, {200, 300e6}, {300, 0}} {
				for range 300 {
					now += 10e6
					r.measure(now, phase.size, phase.queue)
				}
			}
			if c.run(time.Second); c.rounds != want || len(c.kinds) != sections {
				t.Errorf("libwebrtc %t: %d offers, %d new m-lines", libwebrtc, c.rounds, len(c.kinds)-sections)
			}
		})
	}
}

func TestLateCaptureIsNotUplinkCongestion(t *testing.T) {
	for _, tt := range []struct {
		name             string
		capture, network int64 // delay after 1 s, in milliseconds
		sendTimes        int64 // for how many milliseconds the video has them
		congested        bool
	}{
		{"busy publisher", 300, 0, 5000, false},
		{"queue", 0, 300, 5000, true},
		{"queue without send times", 0, 300, 0, true},
		{"queue after the last send time", 0, 300, 1000, true},
	} {
		peer := newManualMeeting(0).join(t, nil)
		var readers []*reader
		for kind, mime := range []string{relay.Audio: webrtc.MimeTypeOpus, relay.Video: webrtc.MimeTypeVP8} {
			r := &reader{
				pub:    &publication{peer: peer, track: track.New("TR", relay.Kind(kind), mime)},
				codec:  sendingCodec([]sdp.Codec{{Mime: mime, PT: 96}}, extensionIDs{uriSendTime: 2}),
				stream: new(rtpio.Stream), inspect: codec.NewInspector(mime),
			}
			r.stream.SetClockRate(1000)
			t.Cleanup(r.pub.track.Close)
			readers = append(readers, r)
		}
		for frame := range int64(200) {
			captured, late := 20*frame, min(frame/50, 1)
			sent := captured + late*tt.capture
			// Video has 5 frames per second, and its send time wraps after 2 s.
			sendTime := uint32((62_000 + sent) << 18 / 1000)
			h := packet.Header{PayloadType: 96, Timestamp: uint32(captured), AbsSendTime: sendTime}
			r, ids := readers[relay.Audio], packet.ExtMap{}
			if frame%10 == 0 {
				r = readers[relay.Video]
			}
			if frame%10 == 0 && captured < tt.sendTimes {
				ids.AbsSendTime = 2
			}
			h.Seq = r.gaps.newest + 1
			p := relay.NewPacket()
			p.Arrived = 1e9 + (sent+late*tt.network)*1e6
			r.Take(p, len(append(packet.AppendHeader(p.Buffer()[:0], &h, &ids), 0x10, 1, 0, 0)))
		}
		congestedFor, limit := time.Duration(peer.readings.uplinkCongested.Load()), peer.inbound.estimate.Limit()
		if (congestedFor > 0) != tt.congested || (limit > 0) != tt.congested {
			t.Errorf("%s: congested for %v, limited to %.0f bytes per second", tt.name, congestedFor, limit)
		}
		if hurried := peer.media.FeedbackHurried(5e9); hurried != tt.congested {
			t.Errorf("%s: frequent feedback is %t", tt.name, hurried)
		}
	}
}
