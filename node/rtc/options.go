package rtc

import (
	"bytes"
	"time"

	"maille/relay"
	"maille/relay/codec"
)

// Options are the settings of a Peer.
type Options struct {
	Role Role
	Name string
	// TCPOnly omits UDP candidates, provided that the engine has a TCP listener.
	TCPOnly bool
	// Resumed is set for a client that moves here from another node. The caller must then call Resume.
	Resumed bool
	// Reached, if not nil, is called with one of the Step constants as the connection makes progress. It may be called
	// more than once for a step. It must not block or call the peer.
	Reached func(role, step string)
	Playout Playout
	// Codecs, a result of EnabledCodecs, limits what the client may send.
	Codecs []string
	// PadVideo allows RTP padding on video packets, which makes them cheaper to send (see alignment).
	PadVideo bool
	// Libwebrtc is set for a client that is built on libwebrtc. It follows an adaptive playout delay, and ignores a
	// repeated NACK for one round trip after it has retransmitted the packet.
	Libwebrtc bool
	// OffersOnRequest lets an Uplink ask its client for an offer, as a Duplex can.
	OffersOnRequest bool
	// EagerHandshake makes the node the DTLS client, and sends the ClientHello right after the first
	// connectivity check. The client is then connected a round trip earlier. It must accept a ClientHello before it has
	// nominated a path, also a fragmented one, select the node's first key exchange group if it can, and support SRTP with
	// AES-GCM. When it moves to another node, it must be able to change its DTLS role, and keep its certificate.
	EagerHandshake bool
	// StrictUsername ignores connectivity checks from an ICE restart that was not offered to this node. Chromium sends
	// them to its former node until it has the next one's answer. If they succeed, livekit-client 2.26.3 ends its resume
	// and sends messages. These go to the wrong node, or close the data channel for good if the answer is being applied.
	StrictUsername bool

	// The following options are workarounds for particular clients. Chromium and Safari need none of them.

	// IdleOpen marks sections without a track as sending (but without an msid) instead of inactive. It is for Firefox
	// on a Duplex, which plays nothing in a section that was ever inactive, and for pion on a Downlink, which plays
	// nothing in a section that was inactive in two consecutive offers. Other browsers detect a new track only if its
	// section was inactive before.
	IdleOpen bool
	// AwaitAnswer is for Firefox on a Duplex. RTP can arrive before the SDP answer that declares its section, because
	// the answer takes a different route or is lost with the signalling connection. Firefox then assigns the stream to
	// another section with the same format, and the correct section never plays. With this option, nothing is sent in a
	// section until the client has applied the answer; see answerWait. The track then starts with a keyframe as usual.
	AwaitAnswer bool
	// SmallBundle is for Firefox, which bundles at most 128 m-lines; see SubscriptionLimits.
	SmallBundle bool
	// FreshSections is for clients that mishandle reused m-lines, such as Safari. A track gets an m-line that has not
	// carried another one, up to freshSectionsLimit.
	FreshSections bool
	// SilentPackets is for pion (the Go SDK), which reports a track only when its first packet arrives. The node sends
	// a silent packet for a track that has no media yet.
	SilentPackets bool
	// OneOffer is for WHIP and WHEP clients, which offer only once and have no data channels.
	OneOffer bool
}

// The steps of connection setup, as passed to Options.Reached.
const (
	StepICE      = "ICE"
	StepDTLS     = "DTLS"
	StepReceived = "first packet received"
	StepSent     = "first packet sent"
)

func (p *Peer) reached(step string) {
	if f := p.options.Reached; f != nil {
		f(p.role.String(), step)
	}
}

const (
	// silentDelay is how long a track may send nothing before the client gets a silent packet. Media from an active
	// track arrives within one round trip to the publisher, or with the next keyframe.
	silentDelay = int64(750 * time.Millisecond)
	// silentInterval is how long to wait for a receiver report about a silent packet before the packet is considered
	// lost. pion sends a receiver report every second.
	silentInterval = int64(1500 * time.Millisecond)
	// maxSilent limits the silent packets for clients that send no receiver reports.
	maxSilent = 5
)

// silences holds 20 ms of silence for each codec. Audio receivers decode every payload and treat an empty one as
// corrupt. For Opus it is one full-band CELT frame (RFC 6716 section 3.1). For G.711 and G.722 it is one byte for each
// of 160 samples.
var silences = map[codec.Codec][]byte{
	codec.Opus: {0xf8, 0xff, 0xfe}, codec.RED: {0xf8, 0xff, 0xfe},
	codec.PCMU: bytes.Repeat([]byte{0xff}, 160), codec.PCMA: bytes.Repeat([]byte{0xd5}, 160), codec.G722: bytes.Repeat([]byte{0xfa}, 160),
}

// needsSilent reports whether the client is still waiting for the track's first packet. The caller holds mu.
func (s *Subscriber) needsSilent() bool {
	// Some clients send a report with sequence number 0 before they have received anything.
	return s.peer.options.SilentPackets && s.started && !s.ended && !s.out.numbers.Started() && s.silents < maxSilent && s.report.Highest == 0
}

// sendSilent sends a silent packet if one is due: padding for video (RFC 3550 section 5.1), or silence for audio. It
// stops once media flows or the client reports a packet. The caller holds mu.
func (s *Subscriber) sendSilent(now int64) {
	b := s.bound.Load()
	if b == nil || !s.needsSilent() {
		return
	}
	if s.silentAt == 0 {
		s.silentAt = now + silentDelay
	}
	if now < s.silentAt {
		return
	}
	s.silents++
	s.silentAt = now + silentInterval
	o := s.out.numbers.Pad(now)
	s.newest = relay.ExtendSeq(s.newest, o.Seq)
	s.write(&paced{b: b, out: o, silence: silences[s.out.codec] != nil})
}
