package rtc

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/playout"
	"maille/relay"
)

func TestPlayoutValue(t *testing.T) {
	const ms = time.Millisecond
	for _, tt := range []struct {
		in   Playout
		want string
	}{
		{Playout{}, ""},
		{Playout{Min: 200 * ms, Max: 2000 * ms}, "0140c8"},
		{Playout{Max: 400 * ms}, "000028"},
		{Playout{Min: 100 * ms}, "00afff"},
		{Playout{Min: 100 * ms, Max: 90 * ms}, "00afff"},
		{Playout{Min: 1 * ms, Max: 11 * ms}, "001002"},
		{Playout{Min: time.Hour, Max: 2 * time.Hour}, "ffffff"},
		{Playout{Min: -time.Hour, Max: MaxPlayout}, "000fff"},
	} {
		got := ""
		if v, ok := tt.in.value(relay.Video); ok {
			got = fmt.Sprintf("%06x", v)
		}
		if got != tt.want {
			t.Errorf("%v: %s, want %s", tt.in, got, tt.want)
		}
		if v, ok := tt.in.value(relay.Audio); ok {
			t.Errorf("%v: %x for audio", tt.in, v)
		}
	}
}

// extensionID returns the ID of a header extension in the first section of the given media kind.
func extensionID(sdp, media, uri string) (id uint8) {
	_, sdp, _ = strings.Cut(sdp, "m="+media)
	sdp, _, _ = strings.Cut(sdp, "\r\nm=")
	for line := range strings.Lines(sdp) {
		if strings.HasSuffix(strings.TrimSpace(line), uri) {
			_, _ = fmt.Sscanf(line, "a=extmap:%d", &id)
		}
	}
	return id
}

func TestPlayoutDelayIsSentUntilClientReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.playout = Playout{Min: 200 * time.Millisecond, Max: 2 * time.Second}
		m := w.meet(watchMic, watchCam)
		defer m.close()
		time.Sleep(5 * time.Second)
		answer := m.down.pc.LocalDescription().SDP
		id := extensionID(answer, "video", uriPlayout)
		if id == 0 || extensionID(answer, "audio", uriPlayout) != 0 {
			t.Fatalf("not in the video section alone:\n%s", answer)
		}
		_, packets := m.down.got("TR_VC")
		withExtension := 0
		for i, p := range packets {
			switch b := p.GetExtension(id); {
			case b == nil:
			case withExtension != i:
				t.Fatalf("packet %d has it, %d did not", i, withExtension)
			case fmt.Sprintf("%x", b) != "0140c8":
				t.Fatalf("packet %d has %x", i, b)
			default:
				withExtension++
			}
		}
		if withExtension == 0 || withExtension == len(packets) {
			t.Errorf("%d of %d packets have it", withExtension, len(packets))
		}
		_, audio := m.down.got("TR_AM")
		for _, p := range audio {
			if p.GetExtension(id) != nil && extensionID(answer, "audio", uriCaptureTime) != id {
				t.Fatal("an audio packet has the extension")
			}
		}
	})
}

func TestPlayoutDelayAdaptsToRepairs(t *testing.T) {
	raised, _ := Playout{Min: playout.Limit}.value(relay.Video)
	const floor, configured = 0x001fff, 0x003fff
	for name, tt := range map[string]struct {
		options               Options
		upstream              bool
		before, during, after uint32 // the extension's value; 0 if it is absent
	}{
		"loss on the downlink": {Options{Libwebrtc: true}, false, 0, raised, floor},
		"loss upstream":        {Options{Libwebrtc: true}, true, 0, raised, floor},
		"another client":       {},
		"configured delay":     {Options{Libwebrtc: true, Playout: Playout{Min: 30 * time.Millisecond}}, false, configured, configured, configured},
	} {
		t.Run(name, func(t *testing.T) {
			s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
			s.peer.options, s.delay, s.bound.Load().ids.PlayoutDelay = tt.options, tt.before != 0, 4
			f := newPacketFeed(webrtc.MimeTypeVP8, 100)
			send := func(frames int) uint32 {
				for range frames {
					f.at += 32e6
					f.push(tr)
				}
				if w := &s.active.writer; w.ids.PlayoutDelay != 0 {
					return w.header.PlayoutDelay
				}
				return 0
			}
			before := send(30)
			for range 2 {
				if !tt.upstream {
					send(5)
					s.answerNacks(f.at, []uint16{uint16(s.newest) - 5})
					continue
				}
				f.seq++
				send(5)
				f.seq -= 6
				f.push(tr)
				f.seq += 5
			}
			if during, after := send(10), send(400); before != tt.before || during != tt.during || after != tt.after {
				t.Errorf("%06x before, %06x during and %06x after the loss", before, during, after)
			}
		})
	}
}

func TestNoPlayoutDelayByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeeting(t, watchCam)
		defer m.close()
		time.Sleep(time.Second)
		if sdp := m.down.pc.RemoteDescription().SDP; strings.Contains(sdp, uriPlayout) {
			t.Errorf("offered:\n%s", sdp)
		}
	})
}

// On a single connection, the extension is negotiated in every video section, whether or not it is in use.
func TestPlayoutDelayOnSingleConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		w.playout = Playout{Max: 400 * time.Millisecond}
		d := w.duplex()
		d.video("cam", "q")
		d.subscribe("TR_AA", relay.Audio, webrtc.MimeTypeOpus)
		d.subscribe("TR_VA", relay.Video, webrtc.MimeTypeVP8)
		d.negotiate()
		w.wait("connected", func() bool { return d.last() == Connected })
		if !strings.Contains(d.text, uriPlayout) {
			t.Error("not in the answer")
		}
		for part := range strings.SplitSeq(d.text, "\r\nm=") {
			has := strings.Contains(part, uriPlayout)
			if want := strings.HasPrefix(part, "video"); has != want {
				t.Errorf("has it: %t, want %t:\n%s", has, want, part)
			}
		}
		w.check(d.pc.GracefulClose())
		w.close()
	})
}
