package sip

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/sdp/v3"
	"github.com/pion/srtp/v3"

	"maille/node/sip/audio"
)

// maxSDP limits the size of an offer, in bytes. A phone's offer is about 1 kB.
const maxSDP = 16 << 10

var (
	errNoCodec = errors.New("the offer has no supported audio codec: use Opus, G.722, PCMA or PCMU over RTP")
	errKeys    = errors.New("the offer has no SRTP key with a supported crypto suite: use AES_CM_128_HMAC_SHA1_80 or _32")
)

// format is a codec with its payload type.
type format struct {
	codec audio.Codec
	pt    uint8
}

// dtmfFormat is the DTMF (RFC 4733) payload type, 0 if not negotiated, and clock rate.
type dtmfFormat struct {
	pt   uint8
	rate int
}

// mediaParams holds a phone's offer and the media parameters negotiated from it.
type mediaParams struct {
	format
	dtmf      dtmfFormat
	remote    netip.AddrPort
	held      bool // the phone does not want to receive audio
	direction string
	suite     string // SRTP crypto suite; "" for plain RTP
	profile   srtp.ProtectionProfile
	tag       string // tag of the crypto attribute
	remoteKey []byte // key and salt
	localKey  []byte

	offer *sdp.SessionDescription
	media int // index of the audio m-line in offer
}

// profiles lists the RTP profiles that do not need a DTLS handshake.
var profiles = []string{"RTP/AVP", "RTP/SAVP", "RTP/AVPF", "RTP/SAVPF"}

// suites are the SRTP suites of RFC 4568 section 6.2.
var suites = map[string]srtp.ProtectionProfile{
	"AES_CM_128_HMAC_SHA1_80": srtp.ProtectionProfileAes128CmHmacSha1_80,
	"AES_CM_128_HMAC_SHA1_32": srtp.ProtectionProfileAes128CmHmacSha1_32,
}

// keyBytes is the length of a 16-byte SRTP master key plus its 14-byte salt.
const keyBytes = 30

func newKey() []byte {
	key := make([]byte, keyBytes)
	_, _ = rand.Read(key) // never fails
	return key
}

// negotiate parses an SDP offer and selects the media parameters to use.
func negotiate(body []byte, codecs []audio.Codec) (*mediaParams, error) {
	if len(body) == 0 || len(body) > maxSDP {
		return nil, fmt.Errorf("the SDP in the INVITE is %d bytes long; it must be 1 to %d bytes", len(body), maxSDP)
	}
	offer := new(sdp.SessionDescription)
	if err := offer.Unmarshal(body); err != nil {
		return nil, err
	}
	why := errNoCodec
	for i, m := range offer.MediaDescriptions {
		profile := strings.Join(m.MediaName.Protos, "/")
		if m.MediaName.Media != "audio" || m.MediaName.Port.Value == 0 || !slices.Contains(profiles, profile) {
			continue
		}
		t := &mediaParams{offer: offer, media: i}
		if !t.choose(m, codecs) {
			continue
		}
		if !t.chooseKey(m) && strings.HasPrefix(profile, "RTP/SAVP") { // with RTP/AVP a key is optional (RFC 8643)
			why = errKeys
			continue
		}
		c := m.ConnectionInformation
		if c == nil {
			c = offer.ConnectionInformation
		}
		if c == nil || c.Address == nil {
			continue
		}
		ip, err := netip.ParseAddr(c.Address.Address)
		if err != nil {
			return nil, fmt.Errorf("the offer's address %q is not an IP address", c.Address.Address)
		}
		t.remote = netip.AddrPortFrom(ip.Unmap(), uint16(m.MediaName.Port.Value))
		t.direction = "sendrecv"
		for _, d := range []string{"sendonly", "recvonly", "inactive"} {
			_, ofMedia := m.Attribute(d)
			_, ofSession := offer.Attribute(d)
			if ofMedia || ofSession {
				t.direction = map[string]string{"sendonly": "recvonly", "recvonly": "sendonly", "inactive": "inactive"}[d]
			}
		}
		t.held = t.direction == "recvonly" || t.direction == "inactive" || ip.IsUnspecified()
		return t, nil
	}
	return nil, why
}

// choose selects the preferred codec and the DTMF payload type.
func (t *mediaParams) choose(m *sdp.MediaDescription, codecs []audio.Codec) bool {
	best, offered := len(codecs), []dtmfFormat(nil)
	for _, f := range m.MediaName.Formats {
		pt, err := strconv.ParseUint(f, 10, 7)
		if err != nil {
			continue
		}
		name, rate := staticTypes[uint8(pt)], 8000
		for _, a := range m.Attributes {
			if rest, ok := strings.CutPrefix(a.Value, f+" "); ok && a.Key == "rtpmap" {
				parts := strings.Split(rest, "/")
				if name = parts[0]; len(parts) > 1 {
					rate, _ = strconv.Atoi(parts[1])
				}
			}
		}
		if strings.EqualFold(name, "telephone-event") {
			offered = append(offered, dtmfFormat{uint8(pt), rate})
			continue
		}
		i := slices.IndexFunc(codecs, func(c audio.Codec) bool { return strings.EqualFold(c.String(), name) && int(c.ClockRate()) == rate })
		if i >= 0 && i < best {
			best, t.format = i, format{codecs[i], uint8(pt)}
		}
	}
	for _, e := range offered { // phones with several codecs offer telephone-event once per clock rate
		if t.dtmf.pt == 0 || best < len(codecs) && e.rate == int(t.codec.ClockRate()) {
			t.dtmf = e
		}
	}
	return best < len(codecs)
}

// staticTypes lists the payload types that need no rtpmap (RFC 3551 section 6).
var staticTypes = map[uint8]string{0: "PCMU", 8: "PCMA", 9: "G722"}

func (t *mediaParams) chooseKey(m *sdp.MediaDescription) bool {
	for _, a := range m.Attributes {
		// Example: 1 AES_CM_128_HMAC_SHA1_80 inline:KEY|2^20|1:4
		f := strings.Fields(a.Value)
		if a.Key != "crypto" || len(f) != 3 { // a fourth field holds session parameters that change how SRTP works
			continue
		}
		profile, known := suites[f[1]]
		text, inline := strings.CutPrefix(f[2], "inline:")
		text, _, _ = strings.Cut(text, "|")
		key, err := base64.StdEncoding.DecodeString(text)
		if !known || !inline || err != nil || len(key) != keyBytes {
			continue
		}
		t.tag, t.suite, t.profile, t.remoteKey, t.localKey = f[0], f[1], profile, key, newKey()
		return true
	}
	return false
}

// newDescription returns the session-level SDP for receiving audio at the given address. version must increase with
// each new description.
func newDescription(at netip.AddrPort, version uint64) *sdp.SessionDescription {
	kind := "IP4"
	if at.Addr().Is6() {
		kind = "IP6"
	}
	return &sdp.SessionDescription{
		Origin:                sdp.Origin{Username: "-", SessionID: uint64(at.Port()), SessionVersion: version, NetworkType: "IN", AddressType: kind, UnicastAddress: at.Addr().String()},
		SessionName:           "maille",
		ConnectionInformation: &sdp.ConnectionInformation{NetworkType: "IN", AddressType: kind, Address: &sdp.Address{Address: at.Addr().String()}},
		TimeDescriptions:      []sdp.TimeDescription{{}},
	}
}

func (t *mediaParams) answer(at netip.AddrPort, version uint64) []byte {
	out := newDescription(at, version)
	for i, m := range t.offer.MediaDescriptions {
		if i != t.media {
			out.MediaDescriptions = append(out.MediaDescriptions, &sdp.MediaDescription{
				MediaName: sdp.MediaName{Media: m.MediaName.Media, Protos: m.MediaName.Protos, Formats: m.MediaName.Formats},
			})
			continue
		}
		add := &sdp.MediaDescription{MediaName: sdp.MediaName{
			Media: "audio", Port: sdp.RangedPort{Value: int(at.Port())}, Protos: m.MediaName.Protos,
		}}
		t.format.describe(add)
		t.dtmf.describe(add)
		if t.suite != "" {
			describeKey(add, t.tag, t.suite, t.localKey)
		}
		add.WithValueAttribute("ptime", "20").WithPropertyAttribute(t.direction)
		out.MediaDescriptions = append(out.MediaDescriptions, add)
	}
	b, _ := out.Marshal() // never fails
	return b
}
