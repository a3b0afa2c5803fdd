package sip

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
	"github.com/pion/rtp"

	"maille/node/sip/dsp"
)

// phoneMedia is the media address in the SDP of these tests.
var phoneMedia = netip.MustParseAddrPort("192.0.2.5:4000")

func newSession() *rtpSession {
	return &rtpSession{conn: noSocket{}, local: netip.MustParseAddrPort("198.51.100.7:5000"), digits: make(chan byte, maxPendingDigits)}
}

// phoneSDP returns a description with the given media lines, which are separated by "|".
func phoneSDP(lines string) []byte {
	return []byte(session + strings.ReplaceAll(lines, "|", "\r\n") + "\r\n")
}

var inlineKey = regexp.MustCompile(`inline:\S+`)

// mediaLines returns the media sections of a node's SDP, with "|" between the lines and without the key.
func mediaLines(sdp []byte) string {
	_, media, _ := strings.Cut(inlineKey.ReplaceAllString(string(sdp), "inline:OURS"), "t=0 0\r\n")
	return strings.ReplaceAll(strings.TrimSuffix(media, "\r\n"), "\r\n", "|")
}

// sender is the RTP side of a phone. It drives a session frame by frame.
type sender struct {
	t      *testing.T
	to     *rtpSession
	header rtp.Header
	now    int64
}

func newSender(t *testing.T, to *rtpSession) *sender {
	return &sender{t: t, to: to, header: rtp.Header{Version: 2, SSRC: 7, Timestamp: 3e8}}
}

func (s *sender) send(pt uint8, timestamp uint32, payload []byte) {
	s.header.SequenceNumber++
	p := rtp.Packet{Header: s.header, Payload: payload}
	p.PayloadType, p.Timestamp = pt, timestamp
	b, err := p.Marshal()
	check(s.t, err)
	s.to.handlePacket(b, nil, new(rtp.Packet), s.to.params.remote, s.now)
}

// stream sends the frames that fill generates, and returns the peak amplitude of each frame that the session plays.
func (s *sender) stream(c dsp.Codec, pt uint8, frames int, fill func(frame int, f *dsp.Frame)) (peaks []float32) {
	encoder, err := dsp.NewEncoder(c)
	check(s.t, err)
	for i := range frames {
		var in, out dsp.Frame
		fill(i, &in)
		payload, err := encoder.Encode(nil, &in)
		check(s.t, err)
		s.send(pt, s.header.Timestamp, payload)
		s.to.play(s.now, &out)
		s.header.Timestamp += c.FrameTicks()
		s.now += int64(dsp.FrameTime)
		peak := float32(0)
		for _, v := range out {
			peak = max(peak, v)
		}
		peaks = append(peaks, peak)
	}
	return peaks
}

// isHeard reports whether a tone that is sent with the given codec and payload type is played at its level.
func (s *sender) isHeard(c dsp.Codec, pt uint8) bool {
	const frames, amplitude = 10, 0.2
	peaks := s.stream(c, pt, frames, func(frame int, f *dsp.Frame) {
		for i := range f {
			f[i] = amplitude * float32(math.Sin(2*math.Pi*500*float64(frame*dsp.FrameSize+i)/dsp.Rate))
		}
	})
	return math.Abs(float64(peaks[frames-1])-amplitude) < amplitude/4
}

func (s *sender) digits() (out string) {
	for len(s.to.digits) > 0 {
		out += string(<-s.to.digits)
	}
	return out
}

// A node can answer its own offer, as another node would.
func TestOffer(t *testing.T) {
	for name, tc := range map[string]struct{ allow, require bool }{"RTP": {}, "optional SRTP": {allow: true}, "SRTP": {require: true}} {
		node, phone := newSession(), newSession()
		node.policy.offerSRTP, node.srtpOnly = tc.allow, tc.require
		check(t, phone.acceptOffer(node.offer()))
		check(t, node.acceptAnswer(phone.answer()))
		for _, p := range []*mediaParams{node.params, phone.params} {
			if p.audio.codec != dsp.Opus || p.dtmf != (format{dtmfEncoding(48000), 102}) || p.remote != node.local || p.encrypted() != (tc.allow || tc.require) {
				t.Errorf("%s: negotiated %+v", name, p)
			}
		}
		if node.params.ours != phone.params.theirs || node.params.theirs != phone.params.ours {
			t.Errorf("%s: the keys differ", name)
		}
		if profile := strings.Fields(mediaLines(node.offer()))[2]; (profile == "RTP/SAVP") != tc.require {
			t.Errorf("%s: the profile is %s", name, profile)
		}
		if err := node.acceptAnswer(phoneSDP("m=audio 4000 RTP/AVP 0")); (err != nil) != tc.require || node.params.encrypted() != tc.require {
			t.Errorf("%s: an answer without SRTP: %v", name, err)
		}
	}
}

func TestEveryNegotiatedPayloadTypeIsReceived(t *testing.T) {
	type stream struct {
		codec dsp.Codec
		pt    uint8
	}
	for name, tc := range map[string]struct {
		offer, answer string // of the phone
		sends         uint8
		streams       []stream // one after the other, in the same call
		events        []uint8
	}{
		"answer with several codecs": {
			answer: "8 0 9 101|a=rtpmap:101 telephone-event/8000", sends: 8,
			streams: []stream{{dsp.PCMA, 8}, {dsp.G722, 9}, {dsp.PCMU, 0}, {dsp.PCMA, 8}}, events: []uint8{101},
		},
		"answer with its own numbering": {
			answer: "96 0 97 98|a=rtpmap:96 OPUS/48000/2|a=rtpmap:97 telephone-event/48000|a=rtpmap:98 telephone-event/8000", sends: 96,
			streams: []stream{{dsp.Opus, 111}, {dsp.PCMU, 0}, {dsp.Opus, 96}}, events: []uint8{101, 102, 97, 98},
		},
		"answer that swaps our numbers": {
			answer: "102 111|a=rtpmap:102 opus/48000/2|a=rtpmap:111 telephone-event/48000", sends: 102,
			streams: []stream{{dsp.Opus, 111}}, events: []uint8{102},
		},
		"answer that reuses the number of a format that it declines": {
			answer: "101|a=rtpmap:101 opus/48000/2", sends: 101, streams: []stream{{dsp.Opus, 101}},
		},
		"offer whose sender ignores our choice": {
			offer: "8 9 96|a=rtpmap:96 telephone-event/8000", sends: 9, streams: []stream{{dsp.PCMA, 8}, {dsp.G722, 9}}, events: []uint8{96},
		},
	} {
		l := newSession()
		if tc.offer != "" {
			check(t, l.acceptOffer(phoneSDP("m=audio 4000 RTP/AVP "+tc.offer)))
		} else {
			l.offer()
			check(t, l.acceptAnswer(phoneSDP("m=audio 4000 RTP/AVP "+tc.answer)))
		}
		s := newSender(t, l)
		for _, stream := range tc.streams {
			if !s.isHeard(stream.codec, stream.pt) {
				t.Errorf("%s: %v with payload type %d is not heard", name, stream.codec, stream.pt)
			}
		}
		for i, pt := range tc.events {
			if s.send(pt, uint32(i*9600), []byte{byte(i), 0x8a, 3, 32}); s.digits() != dtmfDigits[i:i+1] {
				t.Errorf("%s: a digit with payload type %d is lost", name, pt)
			}
		}
		if l.header.PayloadType != tc.sends {
			t.Errorf("%s: the node sends payload type %d, want %d", name, l.header.PayloadType, tc.sends)
		}
	}
}

func TestEarlyAnswer(t *testing.T) {
	const pcma, pcmu, unusable = "m=audio 4000 RTP/AVP 8", "m=audio 4002 RTP/AVP 0", "m=audio 4000 RTP/AVP 18"
	for name, tc := range map[string]struct {
		early []string
		final string
		port  uint16
		held  bool
		err   error
	}{
		"only early":             {early: []string{pcma, ""}, port: 4000},
		"one-way announcement":   {early: []string{pcma + "|a=sendonly"}, port: 4000},
		"the phone only listens": {final: pcma + "|a=recvonly", port: 4000, held: true},
		"no address yet":         {early: []string{pcma + "|c=IN IP4 0.0.0.0"}, port: 4000, held: true},
		"the latest one counts":  {early: []string{pcma, pcmu}, port: 4002},
		"the final one wins":     {early: []string{pcma}, final: pcmu, port: 4002},
		"unusable, then usable":  {early: []string{unusable}, final: pcmu, port: 4002},
		"unusable, then nothing": {early: []string{unusable}, err: errNoCodec},
		"none":                   {early: []string{""}, err: errNoAnswer},
	} {
		body := func(lines string) []byte {
			if lines == "" {
				return nil
			}
			return phoneSDP(lines)
		}
		l := newSession()
		l.offer()
		for _, lines := range tc.early {
			l.acceptEarlyAnswer(body(lines))
		}
		if err := l.acceptAnswer(body(tc.final)); !errors.Is(err, tc.err) || err == nil && (l.params.remote.Port() != tc.port || l.expectsAudio() == tc.held) {
			t.Errorf("%s: error %v, parameters %+v", name, err, l.params)
		}
	}
}

func TestOfferInAnEstablishedCall(t *testing.T) {
	l := newSession()
	offer := phoneSDP("m=image 4002 udptl t38|m=audio 4000 RTP/SAVP 8 111|a=rtpmap:111 telephone-event/8000|a=sendonly|" +
		"a=crypto:5 AES_CM_128_HMAC_SHA1_32 inline:" + strings.Repeat("A", 40))
	check(t, l.acceptOffer(offer))
	first, encrypt := l.answer(), l.encrypt
	if check(t, l.acceptOffer(offer)); !bytes.Equal(l.answer(), first) {
		t.Errorf("the same offer got another answer:\n%s\n%s", first, l.answer())
	}
	const want = "m=image 0 udptl t38|m=audio 5000 RTP/SAVP 96 9 8 0 111 102|a=rtpmap:96 opus/48000/2|a=rtpmap:9 G722/8000|a=rtpmap:8 PCMA/8000|" +
		"a=rtpmap:0 PCMU/8000|a=rtpmap:111 telephone-event/8000|a=fmtp:111 0-15|a=rtpmap:102 telephone-event/48000|a=fmtp:102 0-15|" +
		"a=crypto:5 AES_CM_128_HMAC_SHA1_32 inline:OURS|a=ptime:20|a=sendrecv"
	if got := l.offer(); mediaLines(got) != want || !bytes.Contains(got, []byte("o=- 5000 2 ")) {
		t.Errorf("offer:\n%s\nwant version 2 and %s", got, want)
	}
	check(t, l.acceptAnswer(phoneSDP("m=image 0 udptl t38|m=audio 4004 RTP/SAVP 9|a=crypto:5 AES_CM_128_HMAC_SHA1_32 inline:"+strings.Repeat("B", 40))))
	if p := l.params; p.audio.codec != dsp.G722 || p.held || p.remote.Port() != 4004 || l.encrypt != encrypt {
		t.Errorf("after the answer: %+v, same SRTP context: %t", p, l.encrypt == encrypt)
	}
	before := l.params
	if err := l.acceptOffer(phoneSDP("m=image 4002 udptl t38|m=audio 0 RTP/SAVP 9")); err == nil || l.params != before {
		t.Errorf("a switch to fax: %v", err)
	}
}

func TestListedCodecs(t *testing.T) {
	only := func(codecs string) string { return `,"media":{"only_listed_codecs":true,"codecs":[` + codecs + `]}` }
	for name, tc := range map[string]struct {
		trunk, rule string
		status      int // of a call with PCMU
	}{
		"listed":                     {only(`{"name":"AMR-WB"},{"name":"pcmu"}`), "", sip.StatusOK},
		"not listed":                 {only(`{"name":"PCMA"},{"name":"PCMU","rate":16000}`), "", sip.StatusNotAcceptableHere},
		"not listed by the rule":     {"", only(`{"name":"PCMA"}`), sip.StatusNotAcceptableHere},
		"the rule overrides":         {only(`{"name":"PCMA"}`), only(`{"name":"PCMU"}`), sip.StatusOK},
		"added to the defaults":      {`,"media":{"codecs":[{"name":"PCMA"}]}`, "", sip.StatusOK},
		"stored by an older release": {only(`{}`), "", sip.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, c := newFixture(t), withPorts
				c.Trunks = nil
				n := f.start("paris", c)
				n.mustCall("CreateSIPInboundTrunk", fmt.Sprintf(`{"trunk":{"allowed_addresses":[%q]%s}}`, phoneIP, tc.trunk))
				n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", "", tc.rule))
				time.Sleep(time.Second)
				if code := f.newPhone(n, 0, 0).dial(pcmu, ""); code != tc.status {
					t.Errorf("the call got status %d, want %d", code, tc.status)
				}
			})
		})
	}
}

func TestReceivingDoesNotAllocate(t *testing.T) {
	l := newSession()
	check(t, l.acceptOffer(phoneSDP("m=audio 4000 RTP/AVP 8 0 101|a=rtpmap:101 telephone-event/8000")))
	var f dsp.Frame
	dsp.DTMFTone('5', 0, &f)
	encoder, err := dsp.NewEncoder(dsp.PCMA)
	check(t, err)
	packet, err := encoder.Encode([]byte{0: 0x80, 11: 7}, &f)
	check(t, err)
	p, now := new(rtp.Packet), int64(0)
	if n := testing.AllocsPerRun(10, func() {
		for _, pt := range []byte{8, 8, 8, 101, 0, 0, 0} {
			packet[1], packet[3], packet[6], now = pt, packet[3]+1, packet[6]+1, now+int64(dsp.FrameTime)
			l.handlePacket(packet, nil, p, phoneMedia, now)
			l.play(now, &f)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
