package rtc

import (
	"slices"
	"strings"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/codec"
)

// format is one row of what this node negotiates, in both directions.
type format struct {
	kind relay.Kind
	mime string
	pt   uint8
	rtx  uint8 // payload type of its retransmissions; 0 for none
	fmtp string
	// common formats are decoded by every client. Each section falls back to them.
	common bool
}

const (
	// MimeRED is opus with redundancy (RFC 2198).
	MimeRED = "audio/red"
	// ptOpus and ptRED distinguish the packets of an audio/red track on every node.
	ptOpus = 111
	ptRED  = 63
)

// codecs is the table, by preference. The payload types are the ones LiveKit clients see elsewhere,
// and only matter in this node's offers.
//
// H264 is only constrained baseline, which every receiver decodes. RED is forwarded to subscribers that
// take it; the others get the opus in it from the node that faces them. The level of H265 is the
// highest of its tier: it bounds nothing here. Telephones have G.711 and G.722, with the payload types
// of RFC 3551.
var codecs = []format{
	{relay.Video, webrtc.MimeTypeVP8, 96, 97, "", true},
	{relay.Video, webrtc.MimeTypeH264, 108, 109, "level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f", true},
	{relay.Video, webrtc.MimeTypeVP9, 98, 99, "profile-id=0", false},
	{relay.Video, webrtc.MimeTypeAV1, 35, 36, "", false},
	{relay.Video, webrtc.MimeTypeH265, 116, 117, "level-id=186;profile-id=1;tier-flag=0;tx-mode=SRST", false},
	{relay.Audio, webrtc.MimeTypeOpus, ptOpus, 0, "minptime=10;useinbandfec=1", true},
	{relay.Audio, MimeRED, ptRED, 0, "111/111", false},
	{relay.Audio, webrtc.MimeTypePCMU, 0, 0, "", false},
	{relay.Audio, webrtc.MimeTypePCMA, 8, 0, "", false},
	{relay.Audio, webrtc.MimeTypeG722, 9, 0, "", false},
}

func rowOf(mime string) *format {
	for i := range codecs {
		if strings.EqualFold(codecs[i].mime, mime) {
			return &codecs[i]
		}
	}
	return nil
}

// Header extensions, by the URI that SDP names them with.
const (
	uriMid         = "urn:ietf:params:rtp-hdrext:sdes:mid"
	uriRid         = "urn:ietf:params:rtp-hdrext:sdes:rtp-stream-id"
	uriRepairedRid = "urn:ietf:params:rtp-hdrext:sdes:repaired-rtp-stream-id"
	uriLevel       = "urn:ietf:params:rtp-hdrext:ssrc-audio-level"
	uriTransportCC = "http://www.ietf.org/id/draft-holmer-rmcat-transport-wide-cc-extensions-01"
	uriDescriptor  = "https://aomediacodec.github.io/av1-rtp-spec/#dependency-descriptor-rtp-header-extension"
	uriCaptureTime = "http://www.webrtc.org/experiments/rtp-hdrext/abs-capture-time"
	uriPlayout     = "http://www.webrtc.org/experiments/rtp-hdrext/playout-delay"
)

// receivedExtensions are negotiated on connections that clients send on, sentExtensions on the others.
var (
	receivedExtensions = map[relay.Kind][]string{
		relay.Audio: {uriMid, uriRid, uriLevel, uriTransportCC, uriCaptureTime},
		relay.Video: {uriMid, uriRid, uriRepairedRid, uriTransportCC, uriDescriptor, uriCaptureTime},
	}
	sentExtensions = map[relay.Kind][]string{
		// No transport-cc on audio: opus has no retransmission format, so a repair is the same packet
		// again, and under AES-GCM a number may be used twice only for the very same bytes.
		relay.Audio: {uriCaptureTime},
		relay.Video: {uriTransportCC, uriDescriptor, uriCaptureTime},
	}
)

func (r Role) extensions(kind relay.Kind) []string {
	if r.receives() {
		return receivedExtensions[kind]
	}
	return sentExtensions[kind]
}

// feedback is the RTCP feedback that the node sends or reads, by the names of RFC 4585 and 5104.
func (r Role) feedback(kind relay.Kind) []string {
	switch {
	case kind == relay.Audio && r.receives():
		return []string{"nack", "transport-cc"}
	case kind == relay.Audio:
		return []string{"nack"}
	case r.sends():
		return []string{"nack", "transport-cc", "ccm fir", "nack pli", "goog-remb"} // the last of who has no transport-cc
	}
	return []string{"nack", "transport-cc", "ccm fir", "nack pli"}
}

// offered describes a codec in the node's offers, with its retransmissions.
func (c format) offered() []sdp.Codec {
	clock := itoa(codec.Of(c.mime).ClockRate())
	if c.mime == webrtc.MimeTypeOpus || c.mime == MimeRED {
		clock += "/2"
	}
	out := []sdp.Codec{{PT: c.pt, Mime: c.mime, Clock: clock, Fmtp: c.fmtp, Feedback: Downlink.feedback(c.kind)}}
	if c.rtx != 0 {
		out = append(out, sdp.Codec{PT: c.rtx, Mime: webrtc.MimeTypeRTX, Clock: clock, Fmtp: "apt=" + itoa(c.pt)})
	}
	return out
}

// offerCodecs returns mime, then the common codecs of its kind, so that no client has to refuse the
// section and the track can go on in one of them. all adds the others: clients made with pion never take
// again what they did not see in the first offer of a kind. It is nil when this node does not send mime.
func offerCodecs(kind relay.Kind, mime string, all bool) (out []sdp.Codec) {
	var common, rest []sdp.Codec
	for _, c := range codecs {
		switch {
		case c.kind != kind:
		case strings.EqualFold(c.mime, mime):
			out = c.offered()
		case c.common:
			common = append(common, c.offered()...)
		case all:
			rest = append(rest, c.offered()...)
		}
	}
	if out == nil {
		return nil
	}
	return slices.Concat(out, common, rest)
}

// profileParameters tell formats of a codec apart. Those that a client leaves out have the table's value.
var profileParameters = []string{"profile-level-id", "packetization-mode", "profile-id", "tier-flag", "tx-mode"}

func sameProfile(ours, theirs string) bool {
	for _, name := range profileParameters {
		a, b := sdp.Parameter(ours, name), sdp.Parameter(theirs, name)
		if name == "profile-level-id" && len(a) == 6 && len(b) == 6 {
			a, b = a[:4], b[:4] // the rest is the level
		}
		if a != "" && b != "" && !strings.EqualFold(a, b) {
			return false
		}
	}
	return true
}

// usable returns what the node takes of a section that a client offers, with retransmissions: one format
// of each codec, in the client's order. Where no profile matches, other ones have to do.
func (r Role) usable(s *sdp.Section) (out []sdp.Codec) {
	offered := s.Codecs()
	for _, exact := range []bool{true, false} {
		for _, first := range offered {
			row := rowOf(first.Mime)
			if row == nil || indexOf(out, first.Mime) >= 0 {
				continue
			}
			i := slices.IndexFunc(offered, func(c sdp.Codec) bool {
				return strings.EqualFold(c.Mime, first.Mime) && (!exact || sameProfile(row.fmtp, c.Fmtp))
			})
			if i < 0 {
				continue
			}
			chosen := offered[i]
			chosen.Feedback = slices.DeleteFunc(r.feedback(row.kind), func(f string) bool { return !slices.Contains(offered[i].Feedback, f) })
			out = append(out, chosen)
			if rtx := slices.IndexFunc(offered, func(c sdp.Codec) bool { return c.Repeats(chosen) }); rtx >= 0 {
				out = append(out, offered[rtx])
			}
		}
		if len(out) > 0 {
			return out
		}
	}
	return nil
}

func indexOf(list []sdp.Codec, mime string) int {
	return slices.IndexFunc(list, func(c sdp.Codec) bool { return strings.EqualFold(c.Mime, mime) })
}

// choose returns the codec that a client is to send: the one that its AddTrack named, if the client offers it,
// else its first.
func choose(offered []sdp.Codec, named string) string {
	first := offered[0].Mime
	switch opus := strings.EqualFold(first, webrtc.MimeTypeOpus); {
	case strings.EqualFold(first, MimeRED):
		first = webrtc.MimeTypeOpus // RED is sent only on request
	case strings.EqualFold(named, MimeRED) && !opus:
		named = first // RED repeats only opus
	}
	if indexOf(offered, named) >= 0 {
		return named
	}
	return first
}

// lead puts a codec before the others, with its retransmissions; RED with the opus that it repeats.
func lead(list []sdp.Codec, mime string) []sdp.Codec {
	i := indexOf(list, mime)
	if i < 0 {
		return list
	}
	first := list[i]
	rank := func(c sdp.Codec) int {
		switch {
		case c.PT == first.PT:
			return 0
		case c.Repeats(first), strings.EqualFold(mime, MimeRED) && strings.EqualFold(c.Mime, webrtc.MimeTypeOpus):
			return 1
		}
		return 2
	}
	return slices.SortedStableFunc(slices.Values(list), func(a, b sdp.Codec) int { return rank(a) - rank(b) })
}

// withOpusParams returns the list with these parameters of sdp.OpusParams.
func withOpusParams(list []sdp.Codec, params string) []sdp.Codec {
	if i := indexOf(list, webrtc.MimeTypeOpus); i >= 0 {
		list = slices.Clone(list)
		list[i].Fmtp = sdp.AddParams(list[i].Fmtp, params)
	}
	return list
}

// memo holds results that many sections of one description have in common.
type memo[K comparable, V any] map[K]V

func (m memo[K, V]) get(key K, compute func() V) V {
	v, ok := m[key]
	if !ok {
		v = compute()
		m[key] = v
	}
	return v
}

// listKey identifies a list of codecs by its address, and a variant of it. Sections share such lists,
// so they are never modified.
type listKey struct {
	first   *sdp.Codec
	variant string
}

func keyOf(list []sdp.Codec, variant string) listKey {
	if len(list) == 0 {
		return listKey{variant: variant}
	}
	return listKey{&list[0], variant}
}

// Codecs returns the mime types that clients may publish, in order of preference.
func Codecs() (out []string) {
	for _, c := range codecs {
		out = append(out, c.mime)
	}
	return out
}
