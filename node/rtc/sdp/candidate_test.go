package sdp

import (
	"net"
	"slices"
	"strings"
	"testing"
)

// Encoders use simple candidate parsers. ffmpeg takes the first line that contains "udp" and "host". Starting at "udp",
// it expects the transport, a priority that fits in 31 bits, the address and the port.
func TestHostCandidates(t *testing.T) {
	hosts := []net.IP{net.ParseIP("2001:db8::1"), net.ParseIP("192.0.2.1"), net.ParseIP("192.0.2.2")}
	const tcp = "a=candidate:4 1 tcp 1671429887 192.0.2.1 7881 typ host tcptype passive\r\n" +
		"a=candidate:6 1 tcp 1671429631 192.0.2.2 7881 typ host tcptype passive\r\n" +
		"a=candidate:2 1 tcp 1671430143 2001:db8::1 7881 typ host tcptype passive\r\n"
	for name, tt := range map[string]struct {
		udpPort uint16
		want    string
	}{
		"all": {udpPort: 7882, want: "a=candidate:3 1 udp 2130706175 192.0.2.1 7882 typ host\r\na=candidate:5 1 udp 2130705919 192.0.2.2 7882 typ host\r\n" +
			"a=candidate:1 1 udp 2130706431 2001:db8::1 7882 typ host\r\n" + tcp},
		"TCP": {want: tcp},
	} {
		d := Bundle(Origin{}, Transport{}, Hosts{hosts, tt.udpPort, 7881}, []*Section{NewSection("audio", "a"), NewSection("video", "b")})
		text := d.String()
		var got string
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "a=candidate:") {
				got += line
			}
		}
		if got != tt.want {
			t.Errorf("%s: got\n%swant\n%s", name, got, tt.want)
		}
		if !strings.Contains(text, tt.want+"a=end-of-candidates\r\n") {
			t.Errorf("%s: the end is not after the last candidate:\n%s", name, text)
		}
	}
}

func TestCandidates(t *testing.T) {
	d := Parse("v=0\r\nm=audio 0 UDP/TLS/RTP/SAVPF 0\r\na=mid:0\r\n" +
		"m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:a\r\na=candidate:3 1 tcp 1000 192.0.2.1 7881 typ host tcptype passive\r\n" +
		"a=candidate:1 1 udp 2000 192.0.2.1 7882 typ host\r\na=candidate:1 2 udp 1999 192.0.2.1 7882 typ host\r\n" +
		"a=candidate:2 1 udp 2000 2001:db8::1 7882 typ host\r\na=candidate:x\r\n" +
		"m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:b\r\na=candidate:1 1 udp 2000 192.0.2.1 7882 typ host\r\n")
	want := []string{
		`{"candidate":"candidate:1 1 udp 2000 192.0.2.1 7882 typ host","sdpMid":"a","sdpMLineIndex":1}`,
		`{"candidate":"candidate:2 1 udp 2000 2001:db8::1 7882 typ host","sdpMid":"a","sdpMLineIndex":1}`,
		`{"candidate":"candidate:3 1 tcp 1000 192.0.2.1 7881 typ host tcptype passive","sdpMid":"a","sdpMLineIndex":1}`,
	}
	if got := d.Candidates(); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
