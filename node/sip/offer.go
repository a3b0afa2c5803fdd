package sip

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"strconv"

	"github.com/pion/sdp/v3"

	"maille/node/sip/audio"
)

// offered lists the codecs that this node offers and their payload types, in order of preference.
var offered = []format{{audio.Opus, opusType}, {audio.G722, 9}, {audio.PCMA, 8}, {audio.PCMU, 0}}

// offeredDTMF has one telephone-event format for each clock rate among the offered codecs.
var offeredDTMF = []dtmfFormat{{101, 8000}, {102, 48000}}

func (f format) describe(m *sdp.MediaDescription) {
	m.MediaName.Formats = append(m.MediaName.Formats, strconv.Itoa(int(f.pt)))
	name := fmt.Sprintf("%d %s/%d", f.pt, f.codec, f.codec.ClockRate())
	if f.codec == audio.Opus {
		name += "/2" // RFC 7587 section 7
	}
	m.WithValueAttribute("rtpmap", name)
}

func (e dtmfFormat) describe(m *sdp.MediaDescription) {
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

// offer returns an SDP offer to receive audio at the given address. It offers SRTP if key is not nil.
func offer(at netip.AddrPort, key []byte) []byte {
	out := newDescription(at, 0)
	m := &sdp.MediaDescription{MediaName: sdp.MediaName{
		Media: "audio", Port: sdp.RangedPort{Value: int(at.Port())}, Protos: []string{"RTP", "AVP"},
	}}
	for _, f := range offered {
		f.describe(m)
	}
	for _, e := range offeredDTMF {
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

var errUnencryptedAnswer = errors.New("the phone answered without SRTP, which the trunk requires")

// parseAnswer parses the SDP answer to an offer that was made with the given SRTP key.
func parseAnswer(answer, key []byte) (*mediaParams, error) {
	t, err := negotiate(answer, codecs)
	switch {
	case err != nil:
		return nil, err
	case key != nil && t.suite == "":
		return nil, errUnencryptedAnswer
	case key == nil:
		t.suite = "" // we did not offer SRTP
	}
	t.localKey = key
	return t, nil
}
