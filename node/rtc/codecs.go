package rtc

import (
	"slices"
	"strings"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/sdp"
	"maille/relay"
	"maille/relay/codec"
)

// format is one entry in the table of codecs that the node negotiates, for both sending and receiving.
type format struct {
	kind relay.Kind
	mime string
	pt   uint8
	rtx  uint8 // RTX payload type; 0 for none
	fmtp string
	// common marks formats that every client can decode. Every section offers them as a fallback.
	common bool
}

const (
	// MimeRED is Opus with redundancy (RFC 2198).
	MimeRED = "audio/red"
	// ptOpus and ptRED are the payload types by which all nodes distinguish Opus from RED packets in an audio/red
	// track.
	ptOpus = 111
	ptRED  = 63
)

// codecs lists the supported codecs in order of preference. The payload types match those that LiveKit clients see from
// other servers, and only matter in this node's offers.
//
// H264 is limited to constrained baseline, which every receiver decodes. RED is forwarded to subscribers that accept
// it; for the others, their own node extracts the Opus payload. The H265 level is the highest of its tier, so it
// imposes no limit. G.711 and G.722 are for telephony and use the payload types of RFC 3551.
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

// canReplace reports whether a section for the codec mime always offers this format. Safari decodes VP9, but on most
// devices no AV1.
func (c format) canReplace(mime string) bool {
	return c.common || strings.EqualFold(c.mime, mime) ||
		c.mime == webrtc.MimeTypeVP9 && strings.EqualFold(mime, webrtc.MimeTypeAV1)
}

func formatOf(mime string) *format {
	for i := range codecs {
		if strings.EqualFold(codecs[i].mime, mime) {
			return &codecs[i]
		}
	}
	return nil
}

// RTP header extension URIs, as they appear in SDP.
const (
	uriMid         = "urn:ietf:params:rtp-hdrext:sdes:mid"
	uriRid         = "urn:ietf:params:rtp-hdrext:sdes:rtp-stream-id"
	uriRepairedRid = "urn:ietf:params:rtp-hdrext:sdes:repaired-rtp-stream-id"
	uriLevel       = "urn:ietf:params:rtp-hdrext:ssrc-audio-level"
	uriTransportCC = "http://www.ietf.org/id/draft-holmer-rmcat-transport-wide-cc-extensions-01"
	uriDescriptor  = "https://aomediacodec.github.io/av1-rtp-spec/#dependency-descriptor-rtp-header-extension"
	uriCaptureTime = "http://www.webrtc.org/experiments/rtp-hdrext/abs-capture-time"
	uriSendTime    = "http://www.webrtc.org/experiments/rtp-hdrext/abs-send-time"
	uriPlayout     = "http://www.webrtc.org/experiments/rtp-hdrext/playout-delay"
	uriAllocation  = "http://www.webrtc.org/experiments/rtp-hdrext/video-layers-allocation00"
)

// receivedExtensions are negotiated on connections on which the client sends media, and sentExtensions on all others.
var (
	receivedExtensions = map[relay.Kind][]string{
		relay.Audio: {uriMid, uriRid, uriLevel, uriTransportCC, uriCaptureTime},
		relay.Video: {
			uriMid, uriRid, uriRepairedRid, uriTransportCC, uriDescriptor, uriCaptureTime, uriAllocation, uriSendTime,
		},
	}
	sentExtensions = map[relay.Kind][]string{
		// Audio does not use transport-cc. Opus has no RTX format, so a retransmission reuses the sequence number, and
		// under AES-GCM a sequence number may only be reused for identical bytes.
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

// feedback returns the RTCP feedback types that the node sends or handles, named as in RFC 4585 and RFC 5104.
func (r Role) feedback(kind relay.Kind) []string {
	switch {
	case kind == relay.Audio && r.receives():
		return []string{"nack", "transport-cc"}
	case kind == relay.Audio:
		return []string{"nack"}
	case r.sends():
		return []string{"nack", "transport-cc", "ccm fir", "nack pli", "goog-remb"} // REMB is for clients without transport-cc
	}
	return []string{"nack", "transport-cc", "ccm fir", "nack pli"}
}

// offered returns the codec and its RTX format as they appear in the node's offers.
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

// offerCodecs returns the codec mime followed by its fallbacks of the same media kind, so that no client has to
// reject the section and the track can fall back to one of them. If all is set, it also adds the remaining codecs,
// because pion-based clients never accept a codec that was missing from the first offer of that kind. It returns nil if
// the node cannot send mime.
func offerCodecs(kind relay.Kind, mime string, all bool) (out []sdp.Codec) {
	var common, rest []sdp.Codec
	for _, c := range codecs {
		switch {
		case c.kind != kind:
		case strings.EqualFold(c.mime, mime):
			out = c.offered()
		case c.canReplace(mime):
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

// profileParameters are the fmtp parameters that distinguish the formats of a codec. If a client omits one, the value
// from the codec table is assumed.
var profileParameters = []string{"profile-level-id", "packetization-mode", "profile-id", "tier-flag", "tx-mode"}

func sameProfile(ours, theirs string) bool {
	for _, name := range profileParameters {
		a, b := sdp.Parameter(ours, name), sdp.Parameter(theirs, name)
		if name == "profile-level-id" && len(a) == 6 && len(b) == 6 {
			a, b = a[:4], b[:4] // ignore the level
		}
		if a != "" && b != "" && !strings.EqualFold(a, b) {
			return false
		}
	}
	return true
}

// usable returns the supported formats of a section that a client offers: one format per codec, with its RTX format, in
// the client's order. If no profile matches, it falls back to other profiles. If enabled is not empty, other codecs
// count as unsupported.
func (r Role) usable(s *sdp.Section, enabled []string) (out []sdp.Codec) {
	offered := s.Codecs()
	for _, exact := range []bool{true, false} {
		for _, first := range offered {
			row := formatOf(first.Mime)
			if row == nil || len(enabled) > 0 && !slices.Contains(enabled, row.mime) || indexOf(out, first.Mime) >= 0 {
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

// choose returns the codec that a client should send: the one named in its AddTrack request if the client offers it,
// otherwise the first one offered.
func choose(offered []sdp.Codec, named string) string {
	first := offered[0].Mime
	switch opus := strings.EqualFold(first, webrtc.MimeTypeOpus); {
	case strings.EqualFold(first, MimeRED):
		first = webrtc.MimeTypeOpus // RED is sent only on request
	case strings.EqualFold(named, MimeRED) && !opus:
		named = first // RED is only used with Opus
	}
	if indexOf(offered, named) >= 0 {
		return named
	}
	return first
}

// moveToFront moves a codec and its RTX format to the front of the list. RED is followed by the Opus format that it
// wraps.
func moveToFront(list []sdp.Codec, mime string) []sdp.Codec {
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

// withOpusParams returns the list with params, a result of sdp.OpusParams, added to its Opus format.
func withOpusParams(list []sdp.Codec, params string) []sdp.Codec {
	if i := indexOf(list, webrtc.MimeTypeOpus); i >= 0 {
		list = slices.Clone(list)
		list[i].Fmtp = sdp.AddParams(list[i].Fmtp, params)
	}
	return list
}

// memo caches results that many sections of one description have in common.
type memo[K comparable, V any] map[K]V

func (m memo[K, V]) get(key K, compute func() V) V {
	v, ok := m[key]
	if !ok {
		v = compute()
		m[key] = v
	}
	return v
}

// listKey is a cache key made of a codec list's memory address and a variant. Sections share codec lists, so a list is
// never modified.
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

// EnabledCodecs returns the supported codecs among the entries of room.enabled_codecs, in the order and spelling of
// Codecs. An empty setting returns nil, which means all codecs. Format parameters are ignored, because the node
// negotiates one format per codec.
func EnabledCodecs(setting []string) (out []string) {
	listed := func(mime string) bool {
		return slices.ContainsFunc(setting, func(entry string) bool {
			name, _, _ := strings.Cut(entry, ";")
			return strings.EqualFold(strings.TrimSpace(name), mime)
		})
	}
	for _, c := range codecs {
		if listed(c.mime) && (c.mime != MimeRED || listed(webrtc.MimeTypeOpus)) {
			out = append(out, c.mime)
		}
	}
	return out
}

// Codecs returns the mime types that the node supports, in order of preference.
func Codecs() (out []string) {
	for _, c := range codecs {
		out = append(out, c.mime)
	}
	return out
}
