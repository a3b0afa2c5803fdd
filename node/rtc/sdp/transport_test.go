package sdp

import (
	"strings"
	"testing"
)

// pion sees only the transport part of a client's offer, and the answer bundles all sections on that transport.
func TestTransportAndBundle(t *testing.T) {
	offer := Parse(sdpOf("a=group:BUNDLE 0 2", "m=video 9 UDP/TLS/RTP/SAVPF 96", "c=IN IP4 0.0.0.0", "a=ice-ufrag:u", "a=ice-pwd:p", "a=setup:passive", "a=mid:0", "a=rtpmap:96 VP8/90000",
		"m=video 9 UDP/TLS/RTP/SAVPF 96", "a=mid:1", "m=application 0 UDP/DTLS/SCTP webrtc-datachannel", "a=bundle-only", "a=mid:2", "a=max-message-size:9"))
	seen := offer.Transport()
	if got, want := seen.String(), strings.Join([]string{
		"v=0", "o=- 1 1 IN IP4 0.0.0.0", "s=-", "t=0 0", "a=group:BUNDLE 0", "m=application 9 UDP/DTLS/SCTP webrtc-datachannel",
		"c=IN IP4 0.0.0.0", "a=mid:0", "a=ice-ufrag:u", "a=ice-pwd:p", "a=setup:passive", validFingerprint, "a=max-message-size:9", "",
	}, "\r\n"); got != want {
		t.Errorf("pion sees\n%swant\n%s", got, want)
	}
	answer := Parse(sdpOf("a=group:BUNDLE 0", "m=application 9 UDP/DTLS/SCTP webrtc-datachannel", "a=setup:active", "a=mid:0", "a=sctp-port:5000", "a=candidate:1 1 udp 1 192.0.2.1 7882 typ host"))
	video := NewSection("video", "0")
	video.AllowBitrate(UplinkBitrate)
	video.AddCodec(Codec{PT: 96, Mime: "video/VP8", Clock: "90000", Feedback: []string{"nack"}})
	answer.Bundle([]*Section{video, offer.Sections[1].Rejected(), NewSection("application", "2")})
	if got, want := answer.String(), sdpOf("a=group:BUNDLE 0 2",
		"m=video 9 UDP/TLS/RTP/SAVPF 96", "c=IN IP4 0.0.0.0", "b=AS:20000", "a=mid:0", "a=rtpmap:96 VP8/90000", "a=rtcp-fb:96 nack",
		"a=setup:active", "a=candidate:1 1 udp 1 192.0.2.1 7882 typ host",
		"m=video 0 UDP/TLS/RTP/SAVPF 96", "c=IN IP4 0.0.0.0", "a=mid:1", "a=inactive",
		"m=application 9 UDP/DTLS/SCTP webrtc-datachannel", "c=IN IP4 0.0.0.0", "a=mid:2", "a=sctp-port:5000", "a=setup:active"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if silent := Parse(sdpOf("m=audio 9 UDP/TLS/RTP/SAVPF 0", "a=mid:0")).Transport().Sections[0]; silent.Port != "0" {
		t.Errorf("a client without data channels gets port %s for them", silent.Port)
	}
}
