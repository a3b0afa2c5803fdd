package attack

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/integration"
	"maille/proto/livekit"
)

// validOffer returns a normal offer with a microphone and a camera.
func (s *fixture) validOffer(c *integration.Client) string {
	s.t.Helper()
	pc := c.Publisher()
	for _, k := range []webrtc.RTPCodecType{webrtc.RTPCodecTypeAudio, webrtc.RTPCodecTypeVideo} {
		_, err := pc.AddTransceiverFromKind(k, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendrecv})
		s.check(err)
	}
	offer, err := pc.CreateOffer(nil)
	s.check(err)
	return offer.SDP
}

// section returns the video media section of an offer.
func section(offer string) string { return offer[strings.Index(offer, "m=video"):] }

func indexed(s string, mid int) string {
	i := strings.Index(s, "a=mid:")
	j := i + strings.Index(s[i:], "\r\n")
	return s[:i] + fmt.Sprint("a=mid:x", mid) + s[j:]
}

// Clients send offers that exceed limits or are inconsistent. Each offer ends only its sender's session.
func TestOffers(t *testing.T) {
	runAttack(t, func(s *fixture) {
		for name, change := range map[string]func(offer string) string{
			"1000 m-lines": func(o string) string {
				for i := range 1000 {
					o += indexed(section(o)[:0]+"m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:y\r\na=sendonly\r\na=rtpmap:96 VP8/90000\r\n", i)
				}
				return o
			},
			"5 MB":        func(o string) string { return o + strings.Repeat("a=x:"+strings.Repeat("y", 1000)+"\r\n", 5000) },
			"1 MB line":   func(o string) string { return o + "a=x:" + strings.Repeat("y", 1<<20) + "\r\n" },
			"10k codecs":  func(o string) string { return o + strings.Repeat("a=rtpmap:96 VP8/90000\r\n", 10000) },
			"300 formats": func(o string) string { return o + "m=video 9 UDP/TLS/RTP/SAVPF" + strings.Repeat(" 96", 300) + "\r\n" },
			"mid reused":  func(o string) string { return strings.ReplaceAll(o, "a=mid:1", "a=mid:0") },
			"no mid":      func(o string) string { return strings.ReplaceAll(o, "a=mid:1\r\n", "") },
			"16 rids":     func(o string) string { return o + rids(16) },
			"rid twice":   func(o string) string { return o + "a=rid:q send\r\na=rid:q send\r\na=simulcast:send q;q\r\n" },
			"4 KB rid":    func(o string) string { return o + "a=rid:" + strings.Repeat("q", 4000) + " send\r\n" },
			"1000 ssrcs":  func(o string) string { return o + strings.Repeat("a=ssrc:1 cname:x\r\n", 1000) },
			"extension 0": func(o string) string { return o + "a=extmap:0 urn:x\r\n" },
			"ICE-lite":    func(o string) string { return strings.Replace(o, "\r\nm=", "\r\na=ice-lite\r\nm=", 1) },
			"long ufrag": func(o string) string {
				return strings.ReplaceAll(o, "a=ice-ufrag:", "a=ice-ufrag:"+strings.Repeat("u", 300))
			},
			"control char": func(o string) string { return o + "a=x:\x00\x07\r\n" },
			"nothing":      func(string) string { return "" },
			"no SDP":       func(string) string { return strings.Repeat("A", 100000) },
			"no sections":  func(o string) string { return o[:strings.Index(o, "m=")] },
		} {
			guest := s.join(victims, name)
			s.offer(guest, change(s.validOffer(guest)))
			s.wantLeft(guest)
			if name != "5 MB" { // rejected earlier, by the message size limit
				s.wantRefused("description", 1)
			}
		}
	})
}

func rids(n int) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintf(&b, "a=rid:r%d send\r\n", i)
	}
	return b.String()
}

// A client sends the largest allowed offers as fast as it can.
func TestOfferFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest := s.join(victims, "guest")
		pc := guest.Publisher()
		for i := range 31 {
			kind := webrtc.RTPCodecTypeVideo
			if i%2 == 0 {
				kind = webrtc.RTPCodecTypeAudio
			}
			_, err := pc.AddTransceiverFromKind(kind, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendrecv})
			s.check(err)
		}
		offer, err := pc.CreateOffer(nil)
		s.check(err)
		for range 200 {
			s.offer(guest, offer.SDP)
		}
		time.Sleep(20 * time.Second)
		s.wantRefused("backlog", 15)
	})
}

// Clients send unsolicited answers, answers that do not match the offer, and empty answers.
func TestAnswers(t *testing.T) {
	runAttack(t, func(s *fixture) {
		for name, answer := range map[string]func(s *fixture, c *integration.Client) string{
			"empty":    func(*fixture, *integration.Client) string { return "" },
			"an offer": func(s *fixture, c *integration.Client) string { return s.validOffer(c) },
			"other mids": func(s *fixture, c *integration.Client) string {
				return strings.ReplaceAll(s.validOffer(c), "a=mid:", "a=mid:other")
			},
			"1000 m-line": func(s *fixture, c *integration.Client) string {
				return s.validOffer(c) + strings.Repeat("m=video 9 X 96\r\n", 1000)
			},
		} {
			guest := s.join(victims, name)
			sdp := answer(s, guest)
			for id := range uint32(20) {
				_ = guest.Client.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Answer{
					Answer: &livekit.SessionDescription{Type: "answer", Sdp: sdp, Id: id},
				}})
			}
			time.Sleep(5 * time.Second)
		}
	})
}

// Clients send descriptions of the wrong type, rollbacks and overlapping offers.
func TestDescriptionTypes(t *testing.T) {
	runAttack(t, func(s *fixture) {
		for i, kind := range []string{"rollback", "pranswer", "answer", "", "offer", "\x00"} {
			guest := s.join(victims, fmt.Sprint("guest-", i))
			sdp := s.validOffer(guest)
			for range 10 {
				d := &livekit.SessionDescription{Type: kind, Sdp: sdp}
				_ = guest.Client.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: d}})
				_ = guest.Client.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Answer{Answer: d}})
			}
			time.Sleep(time.Second)
			_ = guest.Close()
		}
	})
}
