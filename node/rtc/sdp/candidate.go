package sdp

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Hosts are the addresses at which clients reach the node.
type Hosts struct {
	IPs              []net.IP // in order of preference
	UDPPort, TCPPort uint16   // 0 for no candidates of that transport
}

// Priorities of the first address (RFC 8445 section 5.1.2.1; for TCP, RFC 6544 section 4.2). Bits 8 to 20 distinguish the
// addresses.
const (
	udpPriority = 126<<24 | 0xffff<<8 | 255
	tcpPriority = 99<<24 | (4<<13|0x1fff)<<8 | 255
)

// candidates returns the candidate lines (RFC 8839 section 5.1).
//
// Encoders use their own simple candidate parsers. ffmpeg only uses the first candidate that contains "udp" and "host",
// and reads the transport from wherever it finds "udp". Foundations are therefore numeric, and UDP over IPv4, which all
// encoders support, comes first. Other clients ignore the order and use the priority.
func (h Hosts) candidates() []Line {
	var udp, tcp [2][]Line // IPv4, then IPv6
	for i, ip := range h.IPs {
		family := 0
		if ip.To4() == nil {
			family = 1
		}
		if h.UDPPort != 0 {
			udp[family] = append(udp[family], Line{"a=candidate", fmt.Sprintf("%d 1 udp %d %s %d typ host", 2*i+1, udpPriority-i<<8, ip, h.UDPPort)})
		}
		if h.TCPPort != 0 {
			tcp[family] = append(tcp[family], Line{"a=candidate", fmt.Sprintf("%d 1 tcp %d %s %d typ host tcptype passive", 2*i+2, tcpPriority-i<<8, ip, h.TCPPort)})
		}
	}
	return slices.Concat(udp[0], udp[1], tcp[0], tcp[1], []Line{{"a=end-of-candidates", ""}})
}

// Candidates returns RTCIceCandidateInit JSON for each candidate of the bundle, highest priority first.
func (d *Description) Candidates() (out []string) {
	// <foundation> <component> <transport> <priority> ... (RFC 8839 section 5.1)
	priority := func(l Line) uint64 {
		n, _ := strconv.ParseUint(strings.Fields(l.Value)[3], 10, 32)
		return n
	}
	for i, s := range d.Sections {
		all := slices.DeleteFunc(slices.Clone(s.Lines), func(l Line) bool {
			f := strings.Fields(l.Value)
			return l.Key != "a=candidate" || len(f) < 4 || f[1] != "1" // RTCP shares component 1 with RTP
		})
		slices.SortFunc(all, func(a, b Line) int {
			return cmp.Or(cmp.Compare(priority(b), priority(a)), strings.Compare(a.Value, b.Value))
		})
		for _, l := range all {
			init, _ := json.Marshal(struct {
				Candidate     string `json:"candidate"`
				SDPMid        string `json:"sdpMid"`
				SDPMLineIndex int    `json:"sdpMLineIndex"`
			}{"candidate:" + l.Value, s.Mid, i})
			out = append(out, string(init))
		}
		if len(out) > 0 {
			break
		}
	}
	return out
}
