package browser

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"maille/proto/livekit"
)

// section is an audio or video m-line.
type section struct {
	kind     livekit.TrackType
	sends    *localTrack // nil if the m-line receives
	receives remoteTrack
}

// negotiation is the SDK's PCTransport.
type negotiation struct {
	sections      []*section
	offer, answer *livekit.SessionDescription
	offered       [2]*localTrack // those in offer
	pending       bool           // offer has no answer yet
	restarting    bool           // the offer of an ICE restart is being created
	again         bool           // another offer must follow
	awaitedSince  time.Time      // start of the oldest negotiate call that is not complete
	generation    int            // of the ICE credentials
	inOffer       int            // the generation in offer
	answered      int            // the generation that answer belongs to
}

func (c *peer) addReceivers(audios, videos uint32) {
	for range audios {
		c.sections = append(c.sections, &section{kind: audio})
	}
	for range videos {
		c.sections = append(c.sections, &section{kind: video})
	}
}

func ufrag(generation int) string { return fmt.Sprint("page", generation) }

func (c *peer) createOffer() *livekit.SessionDescription {
	var b strings.Builder
	id := c.offer.GetId() + 1
	fmt.Fprintf(&b, "v=0\no=- 1 %d IN IP4 127.0.0.1\ns=-\nt=0 0\na=group:BUNDLE 0", id)
	for i := range c.sections {
		fmt.Fprint(&b, " ", i+1)
	}
	transport := fmt.Sprintf("c=IN IP4 0.0.0.0\na=ice-ufrag:%s\na=ice-pwd:%024d\na=fingerprint:%s\na=setup:actpass\n",
		ufrag(c.generation), c.generation, fingerprint())
	fmt.Fprintf(&b, "\nm=application 9 UDP/DTLS/SCTP webrtc-datachannel\n%sa=mid:0\na=sctp-port:5000\n", transport)
	for i, s := range c.sections {
		f := &formats[s.kind]
		if s.sends != nil {
			f = s.sends.format
		}
		fmt.Fprintf(&b, "m=%s 9 UDP/TLS/RTP/SAVPF %d\n%sa=mid:%d\na=rtcp-mux\na=rtpmap:%d %s\n", f.media, f.payloadType, transport, i+1, f.payloadType, f.rtpmap)
		if s.kind == video {
			fmt.Fprintf(&b, "a=rtcp-fb:%d nack pli\n", f.payloadType)
		}
		switch s.sends {
		case nil:
			b.WriteString("a=recvonly\n")
		case c.page.local[s.kind]:
			fmt.Fprintf(&b, "a=sendonly\na=msid:- %s\na=ssrc:%d cname:page\na=ssrc:%[2]d msid:- %[1]s\n", s.sends.cid, s.sends.ssrc)
		default:
			b.WriteString("a=inactive\n")
		}
	}
	c.offer = &livekit.SessionDescription{Type: "offer", Id: id, Sdp: strings.ReplaceAll(b.String(), "\n", "\r\n")}
	c.offered, c.pending, c.again, c.inOffer = c.page.local, true, false, c.generation
	return c.offer
}

func (c *peer) sendOffer() {
	c.page.write(&livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: c.createOffer()}})
}

func (c *peer) negotiate() {
	if c.awaitedSince.IsZero() {
		c.awaitedSince = time.Now()
	}
	if c.again = c.pending || c.restarting; !c.again {
		c.sendOffer()
	}
}

// restartICE takes 50 to 250 ms, as in Chromium. The roster can change in that time.
func (c *peer) restartICE() {
	c.generation++
	c.restarting = true
	c.page.after(time.Duration(50+c.page.cfg.Rand.IntN(200))*time.Millisecond, func() {
		if c.restarting = false; c.page.peer == c {
			c.sendOffer()
		}
	})
}

func (c *peer) setAnswer(answer *livekit.SessionDescription) {
	if !c.pending || answer.Id != 0 && answer.Id < c.offer.Id {
		return
	}
	c.answer, c.pending, c.answered = answer, false, c.inOffer
	for _, t := range c.offered {
		if t != nil {
			t.negotiated = true
		}
	}
	c.readTracks()
	c.useRemote()
	if c.again {
		c.sendOffer()
	} else {
		c.awaitedSince = time.Time{}
	}
}

// remote returns the first value of an attribute in the answer.
func (c *peer) remote(name string) string { return attribute(c.answer.GetSdp(), name) }

func attribute(sdp, name string) string {
	_, rest, _ := strings.Cut(sdp, "\na="+name+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

// remoteAddr returns the address of the answer's first candidate, which is the one for UDP.
func (c *peer) remoteAddr() *net.UDPAddr {
	fields := strings.Fields(c.remote("candidate"))
	return net.UDPAddrFromAddrPort(netip.MustParseAddrPort(net.JoinHostPort(fields[4], fields[5])))
}
