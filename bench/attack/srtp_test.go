package attack

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
)

// datagram is a packet captured on the network.
type datagram struct {
	from, to netip.AddrPort
	b        []byte
}

func (d datagram) rtp() bool {
	return len(d.b) > 12 && d.b[0]>>6 == 2 && (d.b[1]&0x7f < 64 || d.b[1]&0x7f >= 96)
}
func (d datagram) rtcp() bool { return len(d.b) > 12 && d.b[0]>>6 == 2 && !d.rtp() }

// record captures the datagrams for which want returns true, for duration d.
func (s *fixture) record(d time.Duration, want func(datagram) bool) []datagram {
	var mu sync.Mutex
	var out []datagram
	on := true
	s.tap(func(from, to netip.AddrPort, b []byte) {
		mu.Lock()
		defer mu.Unlock()
		if p := (datagram{from, to, b}); on && want(p) {
			p.b = bytes.Clone(b)
			out = append(out, p)
		}
	})
	time.Sleep(d)
	mu.Lock()
	defer mu.Unlock()
	on = false
	return out
}

func (s *fixture) toNode(p datagram) bool { return p.to == s.media && p.b[0]>>6 == 2 }

// An attacker sends copies and forgeries of the victims' media from another address (CVE-2017-14099, CVE-2025-53399).
// None of it is forwarded, and the node sends nothing to that address.
func TestMediaFromAnotherAddress(t *testing.T) {
	runAttack(t, func(s *fixture) {
		captured := s.record(time.Second, s.toNode)
		sent := s.traffic()
		c := s.socket()
		ip := s.lastIP()
		for i, p := range captured {
			b := bytes.Clone(p.b)
			if i%2 == 1 { // forge a sequence number
				binary.BigEndian.PutUint16(b[2:], binary.BigEndian.Uint16(b[2:])+1000)
			}
			_, _ = c.WriteTo(b, net.UDPAddrFromAddrPort(s.media))
		}
		time.Sleep(time.Second)
		if n := sent.to(addr(ip)); n > 0 {
			t.Errorf("%d bytes sent to an unauthenticated address", n)
		}
		s.wantRefused("address", float64(len(captured)))
	})
}

// An attacker spoofs a victim's address and sends packets that fail authentication. In FreeSWITCH, 100 such packets
// ended the call (CVE-2021-41105).
func TestForgedPacketsFromVictimsAddress(t *testing.T) {
	runAttack(t, func(s *fixture) {
		captured := s.record(5*time.Second, s.toNode)
		rng := rand.New(rand.NewPCG(1, 2))
		for _, p := range captured {
			b := bytes.Clone(p.b)
			b[len(b)-1-rng.IntN(8)] ^= 0x55 // corrupt the authentication tag
			if p.rtp() {
				binary.BigEndian.PutUint16(b[2:], binary.BigEndian.Uint16(b[2:])+uint16(rng.UintN(5000)))
			}
			s.c.Net.Inject("node-"+node, p.from, s.media, b)
		}
		time.Sleep(time.Second)
		if len(captured) < 200 {
			t.Fatalf("only %d packets to forge", len(captured))
		}
		s.wantRefused("packet", float64(len(captured)))
	})
}

// All of the victims' packets (media, reports and keyframe requests) are replayed after 1, 10 and 60 s. None is
// accepted twice.
func TestReplay(t *testing.T) {
	runAttack(t, func(s *fixture) {
		captured := s.record(2*time.Second, s.toNode)
		media, reports := 0, 0
		for _, p := range captured {
			if p.rtp() {
				media++
			} else if p.rtcp() {
				reports++
			}
		}
		if media < 2*perSecond || reports < 4 {
			t.Fatalf("%d packets and %d reports to replay", media, reports)
		}
		for _, after := range []time.Duration{time.Second, 9 * time.Second, 50 * time.Second} {
			time.Sleep(after)
			for _, p := range captured {
				s.c.Net.Inject("node-"+node, p.from, s.media, p.b)
			}
			time.Sleep(time.Second)
			// Any duplicates that reach a client show up in its counters; see flow.verify.
			s.wantRefused("packet", float64(media+reports))
		}
	})
}

// Outgoing sequence numbers start between 1 and 32767, so that a receiver that loses the first packets still has the
// right rollover counter.
func TestInitialSequenceNumbers(t *testing.T) {
	runAttack(t, func(s *fixture) {
		var mu sync.Mutex
		first := make(map[uint32]uint16)
		s.tap(func(from, _ netip.AddrPort, b []byte) {
			if p := (datagram{from: from, b: b}); from == s.media && p.rtp() {
				mu.Lock()
				defer mu.Unlock()
				ssrc := binary.BigEndian.Uint32(b[8:])
				if _, ok := first[ssrc]; !ok {
					first[ssrc] = binary.BigEndian.Uint16(b[2:])
				}
			}
		})
		time.Sleep(100 * time.Millisecond)
		mu.Lock()
		running := len(first)
		clear(first)
		mu.Unlock()
		for i := range 10 {
			guest := s.join("lobby", fmt.Sprint("guest-", i))
			guest.PublishAudio(20)
		}
		time.Sleep(time.Second)
		old := make(map[uint32]bool) // the victims' streams, which started earlier
		at := s.victimIPs()
		for _, p := range s.record(time.Second, func(p datagram) bool { return p.from == s.media && p.rtp() }) {
			if at[p.to.Addr()] {
				old[binary.BigEndian.Uint32(p.b[8:])] = true
			}
		}
		mu.Lock()
		defer mu.Unlock()
		started := 0
		for ssrc, seq := range first {
			if old[ssrc] {
				continue
			}
			if started++; seq == 0 || seq > 32767 {
				t.Errorf("a stream began at %d, want 1 to 32767", seq)
			}
		}
		if started < 20 || len(old) > running {
			t.Errorf("%d streams began beside %d", started, running)
		}
	})
}

// A client sends media with the victims' SSRCs. It is not forwarded, and the victims' media continues.
func TestSomeoneElsesSSRC(t *testing.T) {
	runAttack(t, func(s *fixture) {
		ssrcs := make(map[uint32]bool)
		for _, p := range s.record(time.Second, s.toNode) {
			if p.rtp() {
				ssrcs[binary.BigEndian.Uint32(p.b[8:])] = true
			}
		}
		if len(ssrcs) < 4 {
			t.Fatalf("%d SSRCs seen", len(ssrcs))
		}
		guest := s.join(victims, "guest")
		r, _ := s.rogue(guest, webrtc.MimeTypeOpus)
		for seq := range uint16(500) {
			for ssrc := range ssrcs {
				h := r.header(seq)
				h.SSRC = ssrc
				r.send(h, make([]byte, 80))
			}
			time.Sleep(2 * time.Millisecond)
		}
	})
}

// victimIPs returns the addresses of the victims, who are the cluster's first two clients.
func (s *fixture) victimIPs() map[netip.Addr]bool {
	return map[netip.Addr]bool{netip.MustParseAddr("10.1.0.2"): true, netip.MustParseAddr("10.1.0.3"): true}
}

// A client uses 2^16 SSRCs. Each one uses memory on the node until the session ends, so the node quickly closes the
// session.
func TestSSRCFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest := s.join("lobby", "guest")
		r, _ := s.rogue(guest, webrtc.MimeTypeOpus)
		for i := range uint32(1 << 16) {
			h := r.header(uint16(i))
			h.SSRC = 1000 + i
			r.send(h, []byte{1})
			if i%1000 == 0 {
				time.Sleep(10 * time.Millisecond)
			}
		}
		s.wantLeft(guest)
		s.wantRefused("stream", 1)
	})
}

// A client sends streams that belong to no track. The node stores a limited number of their
// packets.
func TestUnreadStreams(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest := s.join("lobby", "guest")
		r, _ := s.rogue(guest, webrtc.MimeTypeOpus)
		for i := range uint32(12000) { // 14 MB in 100 streams
			h := r.header(uint16(i))
			h.SSRC, h.PayloadType = 1000+i%100, 127
			r.send(h, make([]byte, 1150))
			if i%100 == 0 {
				time.Sleep(time.Millisecond)
			}
		}
		s.wantRefused("stream", 1000)
	})
}

// Clients offer DTLS fingerprints that use a weak hash, are missing, conflict with each other, or belong to another
// certificate.
func TestFingerprints(t *testing.T) {
	const hash = "AB:CD:EF:01:23:45:67:89:AB:CD:EF:01:23:45:67:89:AB:CD:EF:01:23:45:67:89:AB:CD:EF:01:23:45:67:89"
	runAttack(t, func(s *fixture) {
		for name, change := range map[string]func(line string) string{
			"md5":       func(string) string { return "a=fingerprint:md5 " + hash[:47] },
			"sha-1":     func(string) string { return "a=fingerprint:sha-1 " + hash[:59] },
			"none":      func(string) string { return "a=x:y" },
			"different": func(line string) string { return line + "\r\na=fingerprint:sha-256 " + hash },
			"mismatch":  func(string) string { return "a=fingerprint:sha-256 " + hash },
		} {
			guest := s.join(victims, name)
			guest.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
				Cid: "mic", Type: livekit.TrackType_AUDIO,
			}}})
			pc := guest.Publisher()
			_, err := pc.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendrecv})
			s.check(err)
			offer, err := pc.CreateOffer(nil)
			s.check(err)
			s.check(pc.SetLocalDescription(offer))
			var lines []string
			for line := range strings.SplitSeq(offer.SDP, "\r\n") {
				if strings.HasPrefix(line, "a=fingerprint:") {
					line = change(line)
				}
				lines = append(lines, line)
			}
			s.offer(guest, strings.Join(lines, "\r\n"))
			if name != "mismatch" {
				s.wantLeft(guest)
				s.wantRefused("description", 1)
				continue
			}
			time.Sleep(10 * time.Second)
			if state := pc.ConnectionState(); state == webrtc.PeerConnectionStateConnected {
				t.Error("a client with another certificate is connected")
			}
		}
	})
}

// A sequence number is never reused with the same key, even after ICE restarts and resubscriptions. Otherwise an
// attacker could decrypt the two packets that share the number.
func TestSequenceNumbersAreNotReused(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest, _ := s.watcher("guest")
		at := netip.MustParseAddr("10.1.0.4")
		var mu sync.Mutex
		used, twice, changed := make(map[uint64][]byte), 0, 0
		s.tap(func(from, to netip.AddrPort, b []byte) {
			if p := (datagram{from, to, b}); from != s.media || to.Addr() != at || !p.rtp() {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			// Each stream has fewer than 65,536 packets here, so the SRTP index equals the sequence number.
			key := uint64(binary.BigEndian.Uint32(b[8:]))<<16 | uint64(binary.BigEndian.Uint16(b[2:]))
			if before, ok := used[key]; ok {
				twice++
				if !bytes.Equal(before, b) {
					changed++
				}
			}
			used[key] = bytes.Clone(b)
		})
		sids := s.victimSids()
		for i := range 5 {
			guest.Subscribe(false, sids...)
			time.Sleep(time.Second)
			guest.Subscribe(true, sids...)
			time.Sleep(2 * time.Second)
			if i%2 == 0 {
				guest.Resume()
				time.Sleep(5 * time.Second)
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if changed > 0 || len(used) < 1000 {
			t.Errorf("%d of %d numbers were used for two packets, %d for one packet twice", changed, len(used), twice-changed)
		}
	})
}
