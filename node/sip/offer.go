package sip

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"
	"strconv"

	"github.com/pion/sdp/v3"

	"maille/node/sip/dsp"
)

// defaultTypes are the payload types that this node offers, unless the call already uses others.
var defaultTypes = map[encoding]uint8{
	audioEncoding(dsp.Opus): opusType, audioEncoding(dsp.G722): 9, audioEncoding(dsp.PCMA): 8, audioEncoding(dsp.PCMU): 0,
	dtmfEncoding(8000): 101, dtmfEncoding(48000): 102,
}

// firstDynamicType is the lowest dynamic RTP payload type (RFC 3551 section 3).
const firstDynamicType = 96

// payloadTypes holds the encoding of each RTP payload type.
type payloadTypes [128]encoding

func (t *payloadTypes) add(formats ...format) {
	for _, f := range formats {
		t[f.pt] = f.encoding
	}
}

// choose returns a payload type for e that has no other meaning in the call (RFC 3264 section 8.3.2).
func (t *payloadTypes) choose(e encoding) uint8 {
	usual := defaultTypes[e]
	if t[usual] == e || t[usual] == (encoding{}) {
		return usual
	}
	for _, want := range []encoding{e, {}} {
		if i := slices.Index(t[firstDynamicType:], want); i >= 0 {
			return uint8(firstDynamicType + i)
		}
	}
	return usual
}

// offerFormats returns a format for each codec, and a DTMF format for each of their clock rates. Those in previous keep
// their payload types.
func offerFormats(codecs []dsp.Codec, previous []format, used payloadTypes) (out []format) {
	var encodings []encoding
	for _, c := range codecs {
		encodings = append(encodings, audioEncoding(c))
	}
	for _, rate := range []uint32{8000, 48000} {
		if slices.ContainsFunc(codecs, func(c dsp.Codec) bool { return c.ClockRate() == rate }) {
			encodings = append(encodings, dtmfEncoding(int(rate)))
		}
	}
	for _, e := range encodings {
		f, ok := findFormat(previous, e)
		if !ok {
			f = format{e, used.choose(e)}
		}
		used.add(f)
		out = append(out, f)
	}
	return out
}

// firstOffer returns the m-line and the key of the offer that starts a call.
func firstOffer(offerSRTP, requireSRTP bool) description {
	d := description{lines: []sdp.MediaName{{Media: "audio", Protos: []string{"RTP", "AVP"}}}}
	if offerSRTP || requireSRTP {
		d.crypto = crypto{"1", "AES_CM_128_HMAC_SHA1_80", newKey()}
	}
	if requireSRTP {
		d.lines[0].Protos[1] = "SAVP"
	}
	return d
}

func newKey() string {
	key := make([]byte, keyBytes)
	_, _ = rand.Read(key) // never fails
	return string(key)
}

// answerDirections maps the direction of an offer to that of its answer (RFC 3264 section 6.1).
var answerDirections = map[string]string{"sendrecv": "sendrecv", "sendonly": "recvonly", "recvonly": "sendonly", "inactive": "inactive"}

// answerTo returns the answer to an offer. It has a single codec, the first of codecs that was offered, because many
// phones cannot send one codec while they receive another.
func answerTo(offer *description, codecs []dsp.Codec, at netip.AddrPort) *description {
	d := &description{lines: offer.lines, audio: offer.audio, addr: at, direction: answerDirections[offer.direction]}
	for _, c := range codecs {
		if f, ok := findFormat(offer.formats, audioEncoding(c)); ok {
			d.formats = []format{f}
			break
		}
	}
	if f := offer.dtmfFor(d.formats[0]); f.dtmf {
		d.formats = append(d.formats, f)
	}
	if offer.crypto.suite != "" {
		d.crypto = crypto{offer.crypto.tag, offer.crypto.suite, newKey()}
	}
	return d
}

// marshal returns the SDP of one of this node's descriptions.
func (d *description) marshal(version uint64) []byte {
	kind, ip := "IP4", d.addr.Addr().String()
	if d.addr.Addr().Is6() {
		kind = "IP6"
	}
	out := &sdp.SessionDescription{
		Origin:                sdp.Origin{Username: "-", SessionID: uint64(d.addr.Port()), SessionVersion: version, NetworkType: "IN", AddressType: kind, UnicastAddress: ip},
		SessionName:           "maille",
		ConnectionInformation: &sdp.ConnectionInformation{NetworkType: "IN", AddressType: kind, Address: &sdp.Address{Address: ip}},
		TimeDescriptions:      []sdp.TimeDescription{{}},
	}
	for _, name := range d.lines {
		name.Port = sdp.RangedPort{} // port 0 rejects an m-line (RFC 3264 section 6)
		out.MediaDescriptions = append(out.MediaDescriptions, &sdp.MediaDescription{MediaName: name})
	}
	m := out.MediaDescriptions[d.audio]
	m.MediaName.Port.Value, m.MediaName.Formats = int(d.addr.Port()), nil
	for _, f := range d.formats {
		f.describe(m)
	}
	if c := d.crypto; c.suite != "" {
		m.WithValueAttribute("crypto", fmt.Sprintf("%s %s inline:%s", c.tag, c.suite, base64.StdEncoding.EncodeToString([]byte(c.key))))
	}
	m.WithValueAttribute("ptime", "20").WithPropertyAttribute(d.direction)
	b, _ := out.Marshal() // never fails
	return b
}

func (f format) describe(m *sdp.MediaDescription) {
	m.MediaName.Formats = append(m.MediaName.Formats, strconv.Itoa(int(f.pt)))
	switch {
	case f.dtmf:
		m.WithValueAttribute("rtpmap", fmt.Sprintf("%d telephone-event/%d", f.pt, f.rate))
		m.WithValueAttribute("fmtp", fmt.Sprintf("%d 0-15", f.pt))
	case f.codec == dsp.Opus:
		m.WithValueAttribute("rtpmap", fmt.Sprintf("%d %s/%d/2", f.pt, f.codec, f.rate)) // RFC 7587 section 7
	default:
		m.WithValueAttribute("rtpmap", fmt.Sprintf("%d %s/%d", f.pt, f.codec, f.rate))
	}
}
