package browser

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"time"

	"maille/proto/livekit"
)

const opusPayloadType = 111

// negotiation is the SDK's PCTransport.
type negotiation struct {
	sections      []*microphone // the audio m-lines; nil receives
	offer, answer *livekit.SessionDescription
	offered       *microphone // the one in offer
	pending       bool        // offer has no answer yet
	again         bool        // another offer must follow
	awaitedSince  time.Time   // start of the oldest negotiate call that is not complete
	generation    int         // of the ICE credentials
}

func (c *peer) addReceivers(n int) { c.sections = append(c.sections, make([]*microphone, n)...) }

func (c *peer) ufrag() string { return fmt.Sprint("page", c.generation) }

func (c *peer) createOffer() *livekit.SessionDescription {
	var b strings.Builder
	id := c.offer.GetId() + 1
	fmt.Fprintf(&b, "v=0\no=- 1 %d IN IP4 127.0.0.1\ns=-\nt=0 0\na=group:BUNDLE 0", id)
	for i := range c.sections {
		fmt.Fprint(&b, " ", i+1)
	}
	transport := fmt.Sprintf("c=IN IP4 0.0.0.0\na=ice-ufrag:%s\na=ice-pwd:%024d\na=fingerprint:%s\na=setup:actpass\n", c.ufrag(), c.generation, fingerprint())
	fmt.Fprintf(&b, "\nm=application 9 UDP/DTLS/SCTP webrtc-datachannel\n%sa=mid:0\na=sctp-port:5000\n", transport)
	for i, m := range c.sections {
		fmt.Fprintf(&b, "m=audio 9 UDP/TLS/RTP/SAVPF %d\n%sa=mid:%d\na=rtcp-mux\na=rtpmap:%[1]d opus/48000/2\n", opusPayloadType, transport, i+1)
		switch m {
		case nil:
			b.WriteString("a=recvonly\n")
		case c.page.microphone:
			fmt.Fprintf(&b, "a=sendonly\na=msid:- %s\na=ssrc:%d cname:page\na=ssrc:%[2]d msid:- %[1]s\n", m.cid, m.ssrc)
		default:
			b.WriteString("a=inactive\n")
		}
	}
	c.offer = &livekit.SessionDescription{Type: "offer", Id: id, Sdp: strings.ReplaceAll(b.String(), "\n", "\r\n")}
	c.offered, c.pending, c.again = c.page.microphone, true, false
	return c.offer
}

func (c *peer) sendOffer() {
	c.page.write(&livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: c.createOffer()}})
}

func (c *peer) negotiate() {
	if c.awaitedSince.IsZero() {
		c.awaitedSince = time.Now()
	}
	if c.again = c.pending; !c.pending {
		c.sendOffer()
	}
}

func (c *peer) restartICE() {
	c.generation++
	c.sendOffer()
}

func (c *peer) setAnswer(answer *livekit.SessionDescription) {
	if !c.pending || answer.Id != 0 && answer.Id < c.offer.Id {
		return
	}
	c.answer, c.pending = answer, false
	if c.offered != nil {
		c.offered.negotiated = true
	}
	c.useRemote()
	if c.again {
		c.sendOffer()
	} else {
		c.awaitedSince = time.Time{}
	}
}

// remote returns the first value of an attribute in the answer.
func (c *peer) remote(attribute string) string {
	_, rest, _ := strings.Cut(c.answer.GetSdp(), "\na="+attribute+":")
	value, _, _ := strings.Cut(rest, "\r")
	return value
}

// remoteAddr returns the address of the answer's first candidate, which is the one for UDP.
func (c *peer) remoteAddr() *net.UDPAddr {
	fields := strings.Fields(c.remote("candidate"))
	return net.UDPAddrFromAddrPort(netip.MustParseAddrPort(net.JoinHostPort(fields[4], fields[5])))
}
