package mediaio

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"

	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
)

// IsMedia reports whether a packet on a media port is RTP, and not STUN, DTLS or RTCP (RFC 7983, RFC 5761).
func IsMedia(b []byte) bool {
	return len(b) >= 12 && b[0]>>6 == 2 && !IsRTCP(b)
}

// IsRTCP reports whether a packet on a media port is RTCP.
func IsRTCP(b []byte) bool {
	return len(b) >= 8 && b[0]>>6 == 2 && b[1]&0x7f >= 64 && b[1]&0x7f < 96
}

// ReadRTCP parses a decrypted RTCP packet. It calls senderReport for each sender report, passing its SSRC and the
// middle 32 bits of its NTP timestamp, which receivers echo (RFC 3550 section 6.4). It calls nack for each packet that
// is requested, and reports whether there is a PLI (RFC 4585).
func ReadRTCP(b []byte, senderReport func(ssrc, sent uint32), nack func(ssrc uint32, seq uint16)) (pli bool) {
	for len(b) >= 4 {
		size := 4 * (int(binary.BigEndian.Uint16(b[2:])) + 1)
		if size > len(b) {
			break
		}
		switch format := b[0] & 0x1f; rtcp.PacketType(b[1]) {
		case rtcp.TypeSenderReport:
			if size >= 16 {
				senderReport(binary.BigEndian.Uint32(b[4:]), binary.BigEndian.Uint32(b[10:]))
			}
		case rtcp.TypeTransportSpecificFeedback:
			for at := 12; format == rtcp.FormatTLN && at < size; at += 4 {
				ssrc, first := binary.BigEndian.Uint32(b[8:]), binary.BigEndian.Uint16(b[at:])
				for mask := uint32(binary.BigEndian.Uint16(b[at+2:]))<<1 | 1; mask != 0; mask &= mask - 1 {
					nack(ssrc, first+uint16(bits.TrailingZeros32(mask)))
				}
			}
		case rtcp.TypePayloadSpecificFeedback:
			pli = pli || format == rtcp.FormatPLI
		}
		b = b[size:]
	}
	return pli
}

// Format holds the RTP parameters from the server's SDP.
type Format struct {
	RTX       [128]bool // by payload type
	Audio     [128]bool
	Transport uint8 // ID of the transport-wide sequence number extension, or 0
	REMB      bool  // the server accepts REMB
	// Repaired maps each RTX SSRC to its media SSRC.
	Repaired map[uint32]uint32
	// Named holds the SSRCs that the SDP names.
	Named map[uint32]bool
}

// ParseFormat parses an SDP. It assumes that IDs are the same in all m-lines, which is how servers assign them.
func ParseFormat(text string) *Format {
	f := &Format{Repaired: make(map[uint32]uint32), Named: make(map[uint32]bool)}
	for line := range strings.Lines(text) {
		name, rest, _ := strings.Cut(strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r"), ":")
		switch name {
		case "a=rtpmap":
			number, codec, _ := strings.Cut(rest, " ")
			if n, err := strconv.ParseUint(number, 10, 7); err == nil {
				codec, _, _ = strings.Cut(codec, "/")
				f.RTX[n], f.Audio[n] = strings.EqualFold(codec, "rtx"), strings.Contains(rest, "/48000") // Opus, with or without RED
			}
		case "a=extmap":
			number, uri, _ := strings.Cut(rest, " ")
			number, _, _ = strings.Cut(number, "/")
			if n, err := strconv.ParseUint(number, 10, 8); err == nil && uri == sdp.TransportCCURI {
				f.Transport = uint8(n)
			}
		case "a=rtcp-fb":
			f.REMB = f.REMB || strings.HasSuffix(rest, " goog-remb")
		case "a=ssrc":
			number, _, _ := strings.Cut(rest, " ")
			if ssrc, err := strconv.ParseUint(number, 10, 32); err == nil {
				f.Named[uint32(ssrc)] = true
			}
		case "a=ssrc-group":
			pair, ok := strings.CutPrefix(rest, "FID ")
			first, second, _ := strings.Cut(pair, " ")
			media, _ := strconv.ParseUint(first, 10, 32)
			if repair, err := strconv.ParseUint(second, 10, 32); ok && err == nil {
				f.Repaired[uint32(repair)] = uint32(media)
			}
		}
	}
	return f
}

// Extension returns the value of a header extension that is two bytes long, in either header format of RFC 8285. It
// works on SRTP packets, because their headers are not encrypted.
func Extension(b []byte, id uint8) (value uint16, ok bool) {
	if b := extension(b, id); b != nil {
		return binary.BigEndian.Uint16(b), true
	}
	return 0, false
}

// extension returns the two bytes within the packet, or nil.
func extension(b []byte, id uint8) []byte {
	at := RTPHeaderSize + 4*int(b[0]&15)
	if id == 0 || b[0]&0x10 == 0 || len(b) < at+4 {
		return nil
	}
	profile, words := binary.BigEndian.Uint16(b[at:]), int(binary.BigEndian.Uint16(b[at+2:]))
	b = b[at+4:]
	b = b[:min(4*words, len(b))]
	for len(b) > 1 {
		found, size, head := b[0]>>4, int(b[0]&15)+1, 1
		if profile != 0xbede {
			found, size, head = b[0], int(b[1]), 2
		}
		if b[0] == 0 {
			b = b[1:]
			continue
		}
		if len(b) < head+size {
			return nil
		}
		if found == id && size == 2 {
			return b[head:][:size]
		}
		b = b[head+size:]
	}
	return nil
}
