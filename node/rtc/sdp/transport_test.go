package sdp

import (
	"errors"
	"net"
	"strings"
	"testing"
)

// The sections of an offer share one transport, and the answer bundles all sections on it.
func TestTransportAndBundle(t *testing.T) {
	offer := Parse(sdpOf("a=group:BUNDLE 0 2", "m=video 9 UDP/TLS/RTP/SAVPF 96", "c=IN IP4 0.0.0.0", "a=ice-ufrag:u", "a=ice-pwd:p", "a=setup:passive", "a=mid:0", "a=rtpmap:96 VP8/90000",
		"m=video 9 UDP/TLS/RTP/SAVPF 96", "a=mid:1", "m=application 0 UDP/DTLS/SCTP webrtc-datachannel", "a=bundle-only", "a=mid:2", "a=max-message-size:9"))
	want := Transport{Ufrag: "u", Password: "p", Fingerprint: strings.TrimPrefix(validFingerprint, "a=fingerprint:"), Setup: Passive, Data: true, MaxMessage: 9}
	if got, err := offer.Transport(); got != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	video := NewSection("video", "0")
	video.AllowBitrate(UplinkBitrate)
	video.AddCodec(Codec{PT: 96, Mime: "video/VP8", Clock: "90000", Feedback: []string{"nack"}})
	answer := Bundle(Origin{7, 2}, Transport{Ufrag: "U", Password: "P", Fingerprint: "sha-256 AB", Setup: Active, MaxMessage: 100, MixedExtensions: true},
		Hosts{IPs: []net.IP{net.ParseIP("192.0.2.1")}, UDPPort: 7882}, []*Section{video, offer.Sections[1].Rejected(), NewSection("application", "2")})
	if got, want := answer.String(), strings.Join([]string{
		"v=0", "o=- 7 2 IN IP4 0.0.0.0", "s=-", "t=0 0", "a=msid-semantic:WMS *", "a=fingerprint:sha-256 AB", "a=ice-lite", "a=extmap-allow-mixed", "a=group:BUNDLE 0 2",
		"m=video 9 UDP/TLS/RTP/SAVPF 96", "c=IN IP4 0.0.0.0", "b=AS:20000", "a=mid:0", "a=rtpmap:96 VP8/90000", "a=rtcp-fb:96 nack",
		"a=setup:active", "a=ice-ufrag:U", "a=ice-pwd:P", "a=candidate:1 1 udp 2130706431 192.0.2.1 7882 typ host", "a=end-of-candidates",
		"m=video 0 UDP/TLS/RTP/SAVPF 96", "c=IN IP4 0.0.0.0", "a=mid:1", "a=inactive",
		"m=application 9 UDP/DTLS/SCTP webrtc-datachannel", "c=IN IP4 0.0.0.0", "a=mid:2", "a=sendrecv", "a=sctp-port:5000", "a=max-message-size:100",
		"a=setup:active", "a=ice-ufrag:U", "a=ice-pwd:P", "",
	}, "\r\n"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	if got, err := Parse(sdpOf("m=audio 9 UDP/TLS/RTP/SAVPF 0", "a=mid:0")).Transport(); got.Data || !errors.Is(err, ErrRefused) {
		t.Errorf("without data channels and credentials: %+v, %v", got, err)
	}
}
