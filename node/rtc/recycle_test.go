package rtc

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
)

// mLine is a media section of a handwritten offer. Without a direction, it is rejected.
type mLine struct{ mid, kind, direction string }

// offerOf returns an offer whose bundle starts with the mid "data". Only that section has the ICE credentials in use.
func offerOf(lines ...mLine) string {
	group, body := "a=group:BUNDLE data", ""
	for _, l := range lines {
		port, direction := 9, l.direction
		if direction == "" {
			port, direction = 0, "inactive"
		} else {
			group += " " + l.mid
		}
		format := map[string]string{"audio": "111\r\na=rtpmap:111 opus/48000/2", "video": "96\r\na=rtpmap:96 VP8/90000"}[l.kind]
		body += fmt.Sprintf("m=%s %d UDP/TLS/RTP/SAVPF %s\r\na=%s\r\na=mid:%s\r\na=msid:- cid%[5]s\r\na=ice-ufrag:unused%[5]s\r\n", l.kind, port, format, direction, l.mid)
	}
	return "v=0\r\na=fingerprint:sha-256 AA:BB\r\na=ice-pwd:password\r\n" + group + "\r\n" + body +
		"m=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\na=mid:data\r\na=ice-ufrag:used\r\n"
}

// A client that recycles rejected m-lines can publish indefinitely, with offers of a constant size and without an ICE
// restart, even if it recycles its first m-line.
func TestMLinesAreRecycled(t *testing.T) {
	for name, tt := range map[string]struct {
		options Options
		ended   string // the direction of an unpublished track's m-line
		want    int    // m-lines in the last offer
	}{
		"stopped, one connection":   {Options{Role: Duplex}, "", 1},
		"stopped, two connections":  {Options{Role: Uplink}, "", 1},
		"inactive, one connection":  {Options{Role: Duplex}, "inactive", maxInactive + 1},
		"inactive, two connections": {Options{Role: Uplink}, "inactive", maxInactive + 1},
		"inactive, Firefox":         {Options{Role: Duplex, SmallBundle: true}, "inactive", maxInactiveSmallBundle + 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, h := newTestEnv(t), new(recordingHandler)
			defer w.close()
			p, err := w.engine.NewPeer(h, tt.options)
			w.check(err)
			var lines []mLine
			ufrags := make(map[string]bool)
			negotiate := func() {
				text, err := p.SetOffer(offerOf(lines...), 0)
				w.check(err)
				answer := sdp.Parse(text)
				if ufrags[answer.Ufrag] = true; len(ufrags) > 1 || answer.Tagged().Mid != "data" {
					t.Fatalf("%s: the transport changed in\n%s", name, text)
				}
				for i, l := range lines {
					if s := answer.Sections[i]; s.Mid != l.mid || s.Kind != l.kind {
						t.Fatalf("%s: m-line %v is answered with %s %s", name, l, s.Mid, s.Kind)
					} else if !s.Open {
						if len(s.Codecs()) > 0 {
							t.Fatalf("%s: rejected m-line %v describes codecs", name, l)
						}
						lines[i].direction = ""
					}
				}
				synctest.Wait()
			}
			const tracks = 200
			for n := range tracks {
				l := mLine{itoa(n), []string{"audio", "video"}[n%2], "sendonly"}
				i := slices.IndexFunc(lines, func(l mLine) bool { return l.direction == "" })
				if i < 0 {
					i, lines = len(lines), append(lines, l)
				}
				lines[i] = l
				w.check(p.Expect(Expect{Sid: relay.TrackID(l.mid), Cid: "cid" + l.mid, Kind: relayKind(l.kind)}))
				negotiate()
				if got := h.find(relay.TrackID(l.mid)); got == nil || got.Mid != l.mid {
					t.Fatalf("%s: track %d is published as %+v", name, n, got)
				}
				lines[i].direction = tt.ended
				negotiate()
			}
			if len(lines) != tt.want || len(h.unpublished) != tracks {
				t.Errorf("%s: %d m-lines and %d unpublished tracks, want %d and %d", name, len(lines), len(h.unpublished), tt.want, tracks)
			}
		})
	}
}

func TestIdleMLinesHaveTheirOwnLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		for _, tt := range []struct {
			sending, idle int
			want          error
		}{
			{sdp.MaxOfferSections - 1, sdp.MaxIdleSections, nil},
			{sdp.MaxOfferSections - 1, sdp.MaxIdleSections + 1, ErrLimit},
			{sdp.MaxOfferSections + 1, 0, ErrLimit},
		} {
			var lines []mLine
			for i, direction := range append(slices.Repeat([]string{"sendonly"}, tt.sending), slices.Repeat([]string{"inactive"}, tt.idle)...) {
				lines = append(lines, mLine{itoa(i), "video", direction})
			}
			// Pad the m-lines to the size of a browser's.
			offer := strings.ReplaceAll(offerOf(lines...), "a=mid:", "a=x:"+strings.Repeat("x", 6000)+"\r\na=mid:")
			for _, role := range []Role{Uplink, Duplex} {
				p, err := w.engine.NewPeer(new(recordingHandler), Options{Role: role})
				w.check(err)
				if _, err := p.SetOffer(offer, 1); !errors.Is(err, tt.want) {
					t.Errorf("%s, %d sending and %d idle m-lines: %v, want %v", role, tt.sending, tt.idle, err, tt.want)
				}
			}
		}
	})
}

func TestSubscriptionLeavesRecycledMLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		d := w.duplex()
		defer d.pc.GracefulClose()
		d.answering(nil)
		d.subscribe("TR_V", relay.Video, webrtc.MimeTypeVP8)
		for _, mid := range []string{"0", "1"} {
			_, err := d.peer.SetOffer(offerOf(mLine{mid, "video", "recvonly"}), 0)
			w.check(err)
			if got := d.peer.Mids(); got[mid] != "TR_V" {
				t.Errorf("tracks by mid: %v, want TR_V in %s", got, mid)
			}
		}
	})
}

// The SSRCs of unpublished tracks do not count against the limit, and a muted track keeps its own.
func TestEndedStreamsFreeTheirSSRCs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		w.check(u.peer.Expect(Expect{Sid: "TR_M", Cid: "mic", Kind: relay.Audio}))
		mic, video := u.audio("mic"), u.video("screen", "q", "h", "f")
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
		time.Sleep(time.Second)
		for range 20 { // the sequence number wraps, so later packets cannot be decrypted without the stream's state
			mic.sendAudio()
		}
		offer, original := u.pc.LocalDescription().SDP, video[0].track.context.Load().(webrtc.TrackLocalContext)
		for n := range maxStreams/len(video) + 2 {
			mid := "s" + itoa(n)
			sid := relay.TrackID(mid)
			_, err := u.peer.SetOffer(strings.NewReplacer("a=mid:1", "a=mid:"+mid, "BUNDLE 0 1", "BUNDLE 0 "+mid).Replace(offer), 0)
			w.check(err)
			w.check(u.peer.Expect(Expect{Sid: sid, Cid: "screen", Kind: relay.Video}))
			for i, s := range video {
				s.mid = func() string { return mid }
				s.track = &rawTrack{}
				s.track.pt.Store(96)
				s.track.context.Store(withSSRC{original, webrtc.SSRC(1 + n*len(video) + i)})
				s.frame(true)
			}
			time.Sleep(100 * time.Millisecond)
			last := u.peer.Streams(sid)[2].SSRC
			var name streamName
			locked(&u.peer.mu, func() { name = u.peer.up.streamNames[last] })
			if name.mid != mid {
				t.Fatalf("share %d: stream %d is named %v, and the peer is %v", n, last, name, u.last())
			}
		}
		mic.sendAudio()
		w.wait("audio after the pause", func() bool { return u.find("TR_M").Track.Stats().Encodings[0].Packets == 21 })
	})
}

// withSSRC makes a rawTrack send under another SSRC.
type withSSRC struct {
	webrtc.TrackLocalContext
	ssrc webrtc.SSRC
}

func (c withSSRC) SSRC() webrtc.SSRC { return c.ssrc }
