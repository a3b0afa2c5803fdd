package sip

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/sdp/v3"
	"github.com/pion/srtp/v3"

	"maille/node/sip/dsp"
)

// maxSDP limits the size of an offer or answer, in bytes. A phone's offer is about 1 kB.
const maxSDP = 16 << 10

var (
	errNoCodec = errors.New("the SDP has no supported audio codec: use Opus, G.722, PCMA or PCMU over RTP, and check media.codecs")
	errKeys    = errors.New("the SDP has no SRTP key with a supported crypto suite: use AES_CM_128_HMAC_SHA1_80 or _32")
)

// encoding is what a payload type stands for: an audio codec, or DTMF events (RFC 4733). The zero value is an unknown
// encoding.
type encoding struct {
	dtmf  bool
	codec dsp.Codec // unused for DTMF
	rate  int       // RTP clock rate
}

func audioEncoding(c dsp.Codec) encoding { return encoding{codec: c, rate: int(c.ClockRate())} }
func dtmfEncoding(rate int) encoding     { return encoding{dtmf: true, rate: rate} }

// format is an encoding with its payload type.
type format struct {
	encoding
	pt uint8
}

// findFormat returns the first format with the given encoding.
func findFormat(formats []format, e encoding) (format, bool) {
	if i := slices.IndexFunc(formats, func(f format) bool { return f.encoding == e }); i >= 0 {
		return formats[i], true
	}
	return format{}, false
}

// crypto is an SDES crypto attribute (RFC 4568). The zero value stands for plain RTP.
type crypto struct {
	tag   string
	suite string
	key   string // master key and salt
}

// suites are the SRTP suites of RFC 4568 section 6.2.
var suites = map[string]srtp.ProtectionProfile{
	"AES_CM_128_HMAC_SHA1_80": srtp.ProtectionProfileAes128CmHmacSha1_80,
	"AES_CM_128_HMAC_SHA1_32": srtp.ProtectionProfileAes128CmHmacSha1_32,
}

// An SRTP key in SDP is a 16-byte master key followed by a 14-byte salt.
const (
	keyBytes  = 30
	saltBytes = 14
)

// description is the part of an SDP offer or answer that a call uses. It describes either side.
type description struct {
	lines     []sdp.MediaName // all m-lines
	audio     int             // index of the call's m-line; the others are rejected
	addr      netip.AddrPort  // where this side receives audio
	formats   []format        // in this side's order of preference, with the payload types that it expects to receive
	crypto    crypto
	direction string
}

// holds reports whether this side has put the call on hold. RFC 2543 did that with the unspecified address.
func (d *description) holds() bool {
	return d.direction == "sendonly" || d.direction == "inactive" || d.addr.Addr().IsUnspecified()
}

// requiresSRTP reports whether the RTP profile demands a key. With RTP/AVP a key is optional (RFC 8643).
func (d *description) requiresSRTP() bool {
	return strings.HasPrefix(d.lines[d.audio].Protos[1], "SAVP")
}

// dtmfFor returns the DTMF format to use with a codec, or the zero value. Phones with several codecs list
// telephone-event once per clock rate.
func (d *description) dtmfFor(codec format) format {
	f, ok := findFormat(d.formats, dtmfEncoding(codec.rate))
	if i := slices.IndexFunc(d.formats, func(f format) bool { return f.dtmf }); !ok && i >= 0 {
		return d.formats[i]
	}
	return f
}

// profiles lists the RTP profiles that do not need a DTLS handshake.
var profiles = []string{"RTP/AVP", "RTP/SAVP", "RTP/AVPF", "RTP/SAVPF"}

// parseDescription parses a phone's SDP, and selects the first m-line that has one of the given codecs.
func parseDescription(body []byte, codecs []dsp.Codec) (*description, error) {
	if len(body) == 0 || len(body) > maxSDP {
		return nil, fmt.Errorf("the SDP is %d bytes long; it must be 1 to %d bytes", len(body), maxSDP)
	}
	session, media, err := splitSections(string(body))
	if err != nil {
		return nil, err
	}
	d, why := new(description), errNoCodec
	for _, m := range media {
		d.lines = append(d.lines, m.name)
	}
	for i, m := range media {
		address := cmp.Or(m.address, session.address)
		if m.name.Media != "audio" || m.name.Port.Value == 0 || !slices.Contains(profiles, strings.Join(m.name.Protos, "/")) || address == "" {
			continue
		}
		d.audio, d.formats, d.crypto = i, m.formats(codecs), m.crypto
		if !slices.ContainsFunc(d.formats, func(f format) bool { return !f.dtmf }) {
			continue
		}
		if d.requiresSRTP() && d.crypto.suite == "" {
			why = errKeys
			continue
		}
		ip, err := netip.ParseAddr(address)
		if err != nil {
			return nil, fmt.Errorf("the SDP's address %.64q is not an IP address", address)
		}
		d.addr = netip.AddrPortFrom(ip.Unmap(), uint16(m.name.Port.Value))
		d.direction = cmp.Or(m.direction, session.direction, "sendrecv")
		return d, nil
	}
	return nil, why
}

// section holds the values of the session level or of one media section.
type section struct {
	name      sdp.MediaName
	address   string
	direction string
	crypto    crypto           // the first usable one
	rtpmap    map[uint8]string // for example "PCMA/8000"
}

// splitSections reads the m=, c= and a= lines of an SDP, and skips the others. pion/sdp cannot be used for this: it
// refuses a whole description over a T.38 m-line, a missing final newline, or lines that are out of order.
func splitSections(text string) (session *section, media []*section, err error) {
	session = &section{rtpmap: map[uint8]string{}}
	current := session
	for i, line := range strings.Split(text, "\n") {
		if line = strings.Trim(line, " \t\r\x00"); line == "" {
			continue
		}
		kind, value, ok := strings.Cut(line, "=")
		fields := strings.Fields(value)
		switch {
		case !ok || len(kind) != 1:
			return nil, nil, fmt.Errorf("SDP syntax error in line %d: want type=value", i+1)
		case kind == "m":
			current = &section{rtpmap: map[uint8]string{}}
			if current.name, ok = parseMediaLine(fields); !ok {
				return nil, nil, fmt.Errorf("SDP syntax error in line %d: want m=media port protocol formats", i+1)
			}
			media = append(media, current)
		case kind == "c" && len(fields) == 3:
			current.address = fields[2]
		case kind == "a":
			current.addAttribute(value)
		}
	}
	return session, media, nil
}

// parseMediaLine accepts only printable ASCII, because the answer repeats the m-lines that it rejects.
func parseMediaLine(fields []string) (sdp.MediaName, bool) {
	if len(fields) < 3 || strings.ContainsFunc(strings.Join(fields, ""), func(r rune) bool { return r < '!' || r > '~' }) {
		return sdp.MediaName{}, false
	}
	first, _, _ := strings.Cut(fields[1], "/")
	port, err := strconv.ParseUint(first, 10, 16)
	return sdp.MediaName{Media: fields[0], Port: sdp.RangedPort{Value: int(port)}, Protos: strings.Split(fields[2], "/"), Formats: fields[3:]}, err == nil
}

func (s *section) addAttribute(attribute string) {
	name, value, _ := strings.Cut(attribute, ":")
	switch f := strings.Fields(value); {
	case answerDirections[name] != "":
		s.direction = name
	case name == "rtpmap" && len(f) >= 2:
		if pt, err := strconv.ParseUint(f[0], 10, 7); err == nil {
			s.rtpmap[uint8(pt)] = f[1]
		}
	case name == "crypto" && len(f) == 3 && s.crypto.suite == "": // a fourth field holds session parameters that change how SRTP works
		// Example: 1 AES_CM_128_HMAC_SHA1_80 inline:KEY|2^20|1:4
		_, badTag := strconv.ParseUint(f[0], 10, 32)
		_, known := suites[f[1]]
		text, inline := strings.CutPrefix(f[2], "inline:")
		text, _, _ = strings.Cut(text, "|")
		if key, err := base64.StdEncoding.DecodeString(text); badTag == nil && known && inline && err == nil && len(key) == keyBytes {
			s.crypto = crypto{f[0], f[1], string(key)}
		}
	}
}

// staticTypes lists the payload types that need no rtpmap (RFC 3551 section 6).
var staticTypes = map[uint8]string{0: "PCMU", 8: "PCMA", 9: "G722"}

// formats returns the section's DTMF formats and those that have one of the given codecs.
func (s *section) formats(codecs []dsp.Codec) (out []format) {
	for _, f := range s.name.Formats {
		pt, err := strconv.ParseUint(f, 10, 7)
		if err != nil {
			continue
		}
		name, rest, _ := strings.Cut(cmp.Or(s.rtpmap[uint8(pt)], staticTypes[uint8(pt)]), "/")
		rest, _, _ = strings.Cut(rest, "/")
		rate, err := strconv.ParseUint(cmp.Or(rest, "8000"), 10, 20)
		if err != nil || rate == 0 {
			continue
		}
		if strings.EqualFold(name, "telephone-event") {
			out = append(out, format{dtmfEncoding(int(rate)), uint8(pt)})
		} else if c, ok := dsp.FindCodec(name, uint32(rate)); ok && slices.Contains(codecs, c) {
			out = append(out, format{audioEncoding(c), uint8(pt)})
		}
	}
	return out
}
