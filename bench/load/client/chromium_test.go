package client

import (
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
)

// With 149 other participants that each publish a microphone and a camera, an offer from Chromium 156 is about 850 kB.
// pion sees none of the receiving m-lines.
func TestChromiumOffers(t *testing.T) {
	const others = 149
	var offline webrtc.SettingEngine
	offline.SetIPFilter(func(net.IP) bool { return false })
	offline.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	api := webrtc.NewAPI(webrtc.WithSettingEngine(offline), webrtc.WithInterceptorRegistry(new(interceptor.Registry)))
	c := newClient(Options{Single: true, Chromium: true, DTLSClient: true, API: api})
	check(t, c.createPeerConnections())
	defer func() { check(t, c.Drop()) }()
	q := make(url.Values)
	check(t, c.joinRequest(q, false))
	_, first := splitSDP(offerIn(t, q))
	server, err := api.NewPeerConnection(webrtc.Configuration{})
	check(t, err)
	defer server.Close()
	check(t, server.SetRemoteDescription(*c.nego.first))
	answer, err := server.CreateAnswer(nil)
	check(t, err)
	check(t, c.nego.firstOffer())
	check(t, c.pub.SetRemoteDescription(answer))

	camera, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP9}, "camera", "media")
	check(t, err)
	check(t, (&Published{c: c}).addSection(camera))
	own, err := c.pub.CreateOffer(nil)
	check(t, err)
	c.nego.offerMessage(own)
	check(t, c.addSections(others-firstSections, others-firstSections))
	offer := c.nego.offerMessage(own).Sdp

	if len(offer) < 800_000 || len(offer) > 900_000 || len(c.pub.GetTransceivers()) != 1 {
		t.Errorf("an offer of %d bytes, with %d transceivers in pion", len(offer), len(c.pub.GetTransceivers()))
	}
	parsed, err := sdp.Check(offer, sdp.AnswerBounds)
	check(t, err)
	var mids, sending []string
	for _, s := range parsed.Sections {
		if slices.Contains(mids, s.Mid) {
			t.Errorf("mid %s is used twice", s.Mid)
		}
		if mids = append(mids, s.Mid); s.Sends && s.Kind == "video" {
			sending = append(sending, s.Mid)
		}
	}
	if len(mids) != 2*others+2 || len(sending) != 1 || !strings.Contains(offer, "a=group:BUNDLE "+strings.Join(mids, " ")+"\r\n") {
		t.Fatalf("m-lines %v, of which %v send video", mids, sending)
	}
	for i, s := range first {
		if midOf(s) != mids[i] {
			t.Errorf("m-line %d had the mid %s and now has %s", i, midOf(s), mids[i])
		}
	}
	session, kept := splitSDP(c.nego.chromium.reduce(offer)) // an answer has the same m-lines
	if len(kept) != 2 || midOf(kept[1]) != sending[0] || !strings.Contains(session, "a=group:BUNDLE 0 "+sending[0]+"\r\n") {
		t.Errorf("pion gets %d m-lines after %q", len(kept), session)
	}
}
