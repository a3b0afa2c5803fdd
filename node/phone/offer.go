package phone

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/pion/sdp/v3"

	"maille/node/sound"
)

// offered are the codecs that this node offers, the best first, with their payload types.
var offered = []format{{sound.Opus, opusType}, {sound.G722, 9}, {sound.PCMA, 8}, {sound.PCMU, 0}}

// offeredEvents are for codecs with each clock.
var offeredEvents = []events{{101, 8000}, {102, 48000}}

func (f format) describe(m *sdp.MediaDescription) {
	m.MediaName.Formats = append(m.MediaName.Formats, strconv.Itoa(int(f.pt)))
	name := fmt.Sprintf("%d %s/%d", f.pt, f.codec, f.codec.ClockRate())
	if f.codec == sound.Opus {
		name += "/2" // RFC 7587 section 7
	}
	m.WithValueAttribute("rtpmap", name)
}

func (e events) describe(m *sdp.MediaDescription) {
	if e.pt == 0 {
		return
	}
	m.MediaName.Formats = append(m.MediaName.Formats, strconv.Itoa(int(e.pt)))
	m.WithValueAttribute("rtpmap", fmt.Sprintf("%d telephone-event/%d", e.pt, e.rate))
	m.WithValueAttribute("fmtp", fmt.Sprintf("%d 0-11", e.pt))
}

func describeKey(m *sdp.MediaDescription, tag, suite string, key []byte) {
	m.WithValueAttribute("crypto", fmt.Sprintf("%s %s inline:%s", tag, suite, base64.StdEncoding.EncodeToString(key)))
}

// offer describes the sound that this node can take at an address: with SRTP if there is a key.
func offer(at netip.AddrPort, key []byte) []byte {
	out := describe(at, 0)
	m := &sdp.MediaDescription{MediaName: sdp.MediaName{
		Media: "audio", Port: sdp.RangedPort{Value: int(at.Port())}, Protos: []string{"RTP", "AVP"},
	}}
	for _, f := range offered {
		f.describe(m)
	}
	for _, e := range offeredEvents {
		e.describe(m)
	}
	if key != nil {
		m.MediaName.Protos[1] = "SAVP"
		describeKey(m, "1", "AES_CM_128_HMAC_SHA1_80", key)
	}
	m.WithValueAttribute("ptime", "20").WithPropertyAttribute("sendrecv")
	out.MediaDescriptions = append(out.MediaDescriptions, m)
	b, _ := out.Marshal() // never fails
	return b
}

var errClear = errors.New("the phone answers without SRTP, which the trunk needs")

// agreed reads the answer to an offer with this key.
func agreed(answer, key []byte) (*terms, error) {
	t, err := read(answer, codecs)
	switch {
	case err != nil:
		return nil, err
	case key != nil && t.suite == "":
		return nil, errClear
	case key == nil:
		t.suite = "" // none was offered
	}
	t.ours = key
	return t, nil
}
