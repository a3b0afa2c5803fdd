package rtc

import (
	"encoding/json"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/transport/v5/vnet"
	"github.com/pion/webrtc/v4"
)

// After rejecting an offer, the peer must still accept a valid one.
func TestBadOffersChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		u.audio("a")
		offer, err := u.pc.CreateOffer(nil)
		w.check(err)
		for _, bad := range []string{
			"", "v=0\r\n", strings.ReplaceAll(offer.SDP, "sha-256", "md5"),
			offer.SDP + strings.Repeat("m=audio 9 UDP/TLS/RTP/SAVPF 111\r\n", 40),
		} {
			if _, err := u.peer.SetOffer(bad, 1); !errors.Is(err, ErrRefused) && !errors.Is(err, ErrLimit) {
				t.Errorf("bad offer: %v", err)
			}
		}
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
	})
}

func TestCandidatesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		for _, ok := range []string{
			`{"candidate":"candidate:1 1 udp 2113937151 4f5f1a2b.local 54400 typ host"}`,
			`{"candidate":"candidate:1 1 tcp 1 169.254.169.254 80 typ host tcptype passive"}`,
			`{"candidate":""}`,
		} {
			if err := u.peer.AddCandidate(ok); err != nil {
				t.Errorf("%s: %v", ok, err)
			}
		}
		for _, bad := range []string{"", "{", `{"candidate":"candidate:1 1 udp"}`, `{"candidate":"candidate:1 1 udp 1 10.0.0.1 99999 typ host"}`} {
			if err := u.peer.AddCandidate(bad); !errors.Is(err, ErrRefused) {
				t.Errorf("%q: %v", bad, err)
			}
		}
		var flood error
		for range maxCandidates {
			flood = u.peer.AddCandidate(`{"candidate":"candidate:1 1 udp 1 10.0.0.9 1 typ host"}`)
		}
		if !errors.Is(flood, ErrLimit) {
			t.Errorf("flood: %v", flood)
		}
		if err := u.peer.AddCandidate(strings.Repeat(" ", maxCandidateBytes+1)); !errors.Is(err, ErrLimit) {
			t.Errorf("long candidate: %v", err)
		}
	})
}

// The node sends no packets to an address that a client merely lists as a candidate, and ICE restarts are limited.
func TestNoPacketsToUnverifiedCandidates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		var stray atomic.Int64
		w.router.AddChunkFilter(func(c vnet.Chunk) bool {
			from, _ := c.SourceAddr().(*net.UDPAddr)
			to, _ := c.DestinationAddr().(*net.UDPAddr)
			if from.IP.String() == serverIP && to.IP.String() != clientIP {
				stray.Add(1)
			}
			return true
		})
		u.audio("a")
		offer, err := u.pc.CreateOffer(nil)
		w.check(err)
		w.check(u.pc.SetLocalDescription(offer))
		named := strings.ReplaceAll(offer.SDP, "a=setup:", "a=candidate:7 1 udp 2113937151 10.0.0.77 22 typ host\r\n"+
			"a=candidate:8 1 tcp 2113937151 10.0.0.77 22 typ host tcptype passive\r\na=setup:")
		answer, err := u.peer.SetOffer(named, 1)
		w.check(err)
		w.check(u.peer.AddCandidate(`{"candidate":"candidate:9 1 udp 2113937151 10.0.0.78 7884 typ host"}`))
		w.check(u.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
		w.wait("connected", func() bool { return u.last() == Connected })
		time.Sleep(5 * time.Second)
		if n := stray.Load(); n > 0 {
			t.Errorf("%d packets to unauthenticated addresses", n)
		}

		var last error
		for range maxRestarts + 1 {
			offer, err := u.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: true})
			w.check(err)
			w.check(u.pc.SetLocalDescription(offer))
			answer, err := u.peer.SetOffer(offer.SDP, 2)
			if last = err; err != nil {
				break
			}
			w.check(u.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
		}
		if !errors.Is(last, ErrLimit) {
			t.Errorf("after %d restarts: %v", maxRestarts+1, last)
		}
	})
}

// Each of the node's addresses is trickled once, after the first description has been sent to the client.
func TestCandidatesAreTrickled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		w.engine.SetHostIPs([]net.IP{net.ParseIP(serverIP), net.ParseIP("192.0.2.1")})
		u, d := w.uplink(), w.downlink()
		defer u.pc.GracefulClose()
		defer d.pc.GracefulClose()
		addresses := func(h *recordingHandler) (out []string) {
			h.mu.Lock()
			defer h.mu.Unlock()
			for _, c := range h.trickled {
				var init webrtc.ICECandidateInit
				text, final, _ := strings.Cut(c, "} ")
				w.check(json.Unmarshal([]byte(text+"}"), &init))
				f := strings.Fields(init.Candidate)
				out = append(out, f[4]+" "+*init.SDPMid+" "+final)
			}
			return out
		}
		want := []string{serverIP + " 0 false", "192.0.2.1 0 true"}
		u.negotiate()
		synctest.Wait()
		if got := addresses(u.recordingHandler); got != nil {
			t.Errorf("trickled %v before the answer was sent", got)
		}
		u.peer.AnswerSent(0)
		w.check(d.peer.Negotiate())
		w.wait("both connected", func() bool { return u.last() == Connected && d.last() == Connected })
		u.negotiate()
		u.peer.AnswerSent(0)
		w.check(d.peer.Restart())
		time.Sleep(time.Second)
		for name, h := range map[string]*recordingHandler{"uplink": u.recordingHandler, "downlink": d.recordingHandler} {
			if got := addresses(h); !slices.Equal(got, want) {
				t.Errorf("%s: trickled %q, want %q", name, got, want)
			}
		}
	})
}
