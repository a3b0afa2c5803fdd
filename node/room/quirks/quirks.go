// Package quirks lists what the node does differently for some clients, and why.
package quirks

import (
	"slices"
	"strconv"
	"strings"

	"maille/proto/livekit"
)

type Quirk uint16

const (
	// FixedCertificate: pion (Go SDK) and Firefox keep to the first DTLS certificate, while
	// libwebrtc repeats the handshake when the fingerprint changes. Such a client cannot keep its
	// connections when it migrates to another node: it joins again.
	FixedCertificate Quirk = 1 << iota
	// AnswerBeforeMedia: Firefox gives RTP of an unknown SSRC to any active m-line of that format,
	// and the right one stays black. RTP for a new m-line waits until Firefox has the SDP answer.
	AnswerBeforeMedia
	// NoInactiveSections: on a single connection Firefox plays nothing in an m-line that was inactive.
	// On two, pion stops the receiver of an m-line with each offer that has it inactive, and makes a new
	// one only after the first. So idle m-lines are active.
	NoInactiveSections
	// SmallBundle: Firefox reads only the first 128 mids of a=group:BUNDLE. Further m-lines get transports of
	// their own, which cannot connect, and after 5 s the whole peer connection fails. It receives fewer tracks.
	SmallBundle
	// TrackByPacket: pion reports a track when its first packet arrives. The node sends a silent
	// packet on a muted or paused track.
	TrackByPacket
	// AV1LowestLayer: on a single connection Chromium does not offer to receive the dependency
	// descriptor, and without it decodes no frame of an upper AV1 layer. That affects livekit-client
	// and WHEP players in a browser. The native SDKs decode all layers.
	AV1LowestLayer
	// StreamIsTrack: before protocol 10 clients find a track by its stream id, which has to be unique.
	StreamIsTrack
	// KnowsSids: before protocol 12 clients know participants by sid. They are told when the
	// earlier session of an identity ended.
	KnowsSids
	// AnswersAreFailures: before protocol 15 clients take every RequestResponse for a failure.
	AnswersAreFailures
	// OneOffer: clients of WHIP and WHEP offer once and have no data channels. Package whip
	// chooses whom they see, so it is told of everybody who speaks.
	OneOffer
	// QuietAfterRejoin: for 2 s after the JoinResponse of a full reconnection livekit-client for the
	// web keeps the events of new participants and tracks back until its next reconnection. Pages
	// would not show them. So it is told of them after that time.
	QuietAfterRejoin
)

// ViaHTTP is the ClientInfo.other_sdks of clients of package whip.
const ViaHTTP = "whip"

var table = []struct {
	quirk Quirk
	has   func(c *livekit.ClientInfo, singleConnection bool) bool
}{
	{FixedCertificate, func(c *livekit.ClientInfo, _ bool) bool {
		return c.GetSdk() == livekit.ClientInfo_GO || c.GetSdk() == livekit.ClientInfo_UNKNOWN || c.GetBrowser() == "firefox"
	}},
	{AnswerBeforeMedia, func(c *livekit.ClientInfo, _ bool) bool { return isFirefox(c) }},
	{NoInactiveSections, func(c *livekit.ClientInfo, single bool) bool { return single && isFirefox(c) || !single && isPion(c) }},
	{SmallBundle, func(c *livekit.ClientInfo, _ bool) bool { return isFirefox(c) }},
	{TrackByPacket, func(c *livekit.ClientInfo, _ bool) bool { return isPion(c) }},
	{AV1LowestLayer, func(c *livekit.ClientInfo, single bool) bool {
		return single && (c.GetSdk() == livekit.ClientInfo_JS || c.GetOtherSdks() == ViaHTTP)
	}},
	{OneOffer, func(c *livekit.ClientInfo, single bool) bool { return single && c.GetOtherSdks() == ViaHTTP }},
	{QuietAfterRejoin, func(c *livekit.ClientInfo, _ bool) bool { return c.GetSdk() == livekit.ClientInfo_JS }},
	{StreamIsTrack, before(10)},
	{KnowsSids, before(12)},
	{AnswersAreFailures, before(15)},
}

func before(protocol int32) func(*livekit.ClientInfo, bool) bool {
	return func(c *livekit.ClientInfo, _ bool) bool { return c.GetProtocol() < protocol }
}

func Of(c *livekit.ClientInfo, singleConnection bool) (all Quirk) {
	for _, row := range table {
		if row.has(c, singleConnection) {
			all |= row.quirk
		}
	}
	return all
}

func (q Quirk) Has(one Quirk) bool { return q&one != 0 }

// isPion reports whether a client is made with pion, as the Go SDK is. One that names neither SDK nor
// browser probably is.
func isPion(c *livekit.ClientInfo) bool {
	return c.GetSdk() == livekit.ClientInfo_GO || c.GetSdk() == livekit.ClientInfo_UNKNOWN && c.GetBrowser() == ""
}

// isFirefox reports whether a client is Firefox with its own engine: on iOS it uses Safari's.
func isFirefox(c *livekit.ClientInfo) bool {
	return strings.EqualFold(c.GetBrowser(), "firefox") && !strings.EqualFold(c.GetOs(), "ios")
}

// AcceptsPadding reports whether a client is known to accept RTP padding on packets that carry media.
// Browsers and the SDKs built on libwebrtc do. The jitter buffer of the Go SDK discards such packets.
func AcceptsPadding(c *livekit.ClientInfo) bool {
	switch c.GetSdk() {
	case livekit.ClientInfo_JS, livekit.ClientInfo_UNITY_WEB,
		livekit.ClientInfo_SWIFT, livekit.ClientInfo_ANDROID, livekit.ClientInfo_FLUTTER, livekit.ClientInfo_REACT_NATIVE,
		livekit.ClientInfo_RUST, livekit.ClientInfo_PYTHON, livekit.ClientInfo_NODE, livekit.ClientInfo_CPP, livekit.ClientInfo_UNITY:
		return true
	}
	return false
}

// lastSafariVP9 is the last version of Safari whose VP9 others can decode.
const lastSafariVP9 = 18.3

// Publishable returns the codecs that a client may publish. Some browsers encode some of them badly.
func Publishable(all []*livekit.Codec, c *livekit.ClientInfo) []*livekit.Codec {
	browser, os := strings.ToLower(c.GetBrowser()), strings.ToLower(c.GetOs())
	return slices.DeleteFunc(slices.Clone(all), func(codec *livekit.Codec) bool {
		switch strings.ToLower(codec.Mime) {
		case "video/av1":
			return browser == "safari" || os == "ios" && browser != "" // every browser on iOS uses Safari's engine
		case "video/vp9":
			return browser == "safari" && version(c.GetBrowserVersion()) > lastSafariVP9
		case "video/h264":
			return browser == "firefox" && (os == "linux" || os == "android")
		case "video/h265":
			return browser == "firefox"
		}
		return false
	})
}

// version reads "18.3.1" as 18.3; 0 when it is none.
func version(s string) float64 {
	major, rest, _ := strings.Cut(s, ".")
	minor, _, _ := strings.Cut(rest, ".")
	v, err := strconv.ParseFloat(major+"."+minor+"0", 64)
	if err != nil {
		return 0
	}
	return v
}
