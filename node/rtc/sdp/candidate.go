package sdp

import (
	"cmp"
	"encoding/json"
	"net"
	"slices"
	"strconv"
	"strings"
)

// NameHosts rewrites the section's candidates to list all of the node's addresses. hosts is in order of preference.
// pion only generates one candidate per transport and address family.
//
// Encoders use their own simple candidate parsers. ffmpeg only uses the first candidate that contains "udp" and "host",
// and reads the transport from wherever it finds "udp". Foundations are therefore numeric, and UDP over IPv4, which all
// encoders support, comes first. Other clients ignore the order and use the priority. Everything after the candidate
// type is dropped, except tcptype: pion adds a ufrag, which the section already contains.
func (s *Section) NameHosts(hosts []net.IP, tcpOnly bool) {
	var named [4][]Line // UDP over IPv4 and IPv6, then TCP over IPv4 and IPv6
	var rest []Line
	for _, l := range s.Lines {
		// <foundation> <component> <transport> <priority> <address> <port> typ host ... (RFC 8839 section 5.1)
		f := strings.Fields(l.Value)
		if l.Key != "a=candidate" || len(f) < 8 {
			rest = append(rest, l)
			continue
		}
		f[2] = strings.ToLower(f[2])
		tcp, ipv6 := f[2] == "tcp", strings.Contains(f[4], ":")
		f = f[:8]
		if tcp {
			f = append(f, "tcptype", "passive") // RFC 6544 section 4.5
		}
		if tcpOnly && !tcp || f[1] != "1" { // RTCP shares component 1 with RTP
			continue
		}
		kind := 0
		if ipv6 {
			kind = 1
		}
		if tcp {
			kind += 2
		}
		priority, _ := strconv.ParseUint(f[3], 10, 32)
		for i, ip := range hosts {
			if (ip.To4() == nil) != ipv6 {
				continue
			}
			// Candidates with the same transport and address share a foundation (RFC 8445 section 5.1.1.3). Bits 8 to
			// 20 of the priority distinguish the addresses (section 5.1.2.1; for TCP, RFC 6544 section 4.2).
			f[0] = strconv.Itoa(1 + 2*i + kind/2)
			f[3] = strconv.FormatUint(priority|0x1fff<<8-uint64(i)<<8, 10)
			f[4] = ip.String()
			named[kind] = append(named[kind], Line{l.Key, strings.Join(f, " ")})
		}
	}
	// rest goes last because it includes a=end-of-candidates.
	s.Lines = slices.Concat(append(named[:], rest)...)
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
