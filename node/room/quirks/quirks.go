// Package quirks lists the client-specific workarounds that the node applies, and the reasons for them.
//
// SDKs react differently to a LeaveRequest with the action RESUME. livekit-client and the Swift SDK resume and ignore
// the closing of the socket that follows, so the node sends the request and closes it. See IgnoresCloseFrame and
// RejoinsOnLeave for the others.
package quirks

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/proto/livekit"
)

type Quirk uint64

const (
	// FixedCertificate: pion (Go SDK) and Firefox only accept the first DTLS certificate, whereas libwebrtc repeats the
	// handshake when the fingerprint changes. These clients cannot keep their connections when they migrate to another
	// node, so they rejoin instead.
	FixedCertificate Quirk = 1 << iota
	// AnswerBeforeMedia: Firefox routes RTP with an unknown SSRC to the only active m-line of its format, and the
	// intended m-line shows no video. RTP for a new m-line is therefore held until Firefox has the SDP answer.
	AnswerBeforeMedia
	// NoInactiveSections: with a single peer connection, Firefox plays nothing on an m-line that was once inactive.
	// With two peer connections, pion stops an m-line's receiver on every offer that marks the m-line inactive, but
	// creates a new receiver only after the first such offer. Idle m-lines are therefore kept active.
	NoInactiveSections
	// SmallBundle: Firefox reads only the first 128 mids of a=group:BUNDLE. Any further m-lines get their own
	// transports, which cannot connect, and after 5 s the whole peer connection fails. Firefox therefore gets a lower
	// subscription limit.
	SmallBundle
	// TrackByPacket: pion reports a track only when its first packet arrives. The node therefore sends a silent packet
	// on a muted or paused track.
	TrackByPacket
	// AV1NeedsDescriptor: without the dependency descriptor, Chromium cannot decode the upper spatial layers of AV1,
	// and from version 152 it decodes no AV1 at all. The quirk applies only if the extension was not negotiated.
	// With two peer connections the node offers it, and Chromium accepts. The native SDKs decode all layers without it.
	AV1NeedsDescriptor
	// AV1OneLayerWithoutDescriptor: Firefox may not offer the descriptor, but decodes simulcast without it. Only SVC
	// makes it fall back.
	AV1OneLayerWithoutDescriptor
	// StreamIsTrack: clients older than protocol 10 identify a track by its stream ID, which must therefore be unique.
	StreamIsTrack
	// KnowsSids: clients older than protocol 12 identify participants by sid, so they must be notified when an
	// identity's earlier session ends.
	KnowsSids
	// AnswersAreFailures: clients older than protocol 15 treat every RequestResponse as a failure.
	AnswersAreFailures
	// OneOffer: WHIP and WHEP clients send a single offer and have no data channels. Package whip selects the tracks
	// they receive, so it needs updates about all active speakers.
	OneOffer
	// QuietAfterRejoin: for 2 s after the JoinResponse of a full reconnect, livekit-client for the web buffers the
	// events for new participants and tracks, and does not emit them until its next reconnect. The page would never
	// show them, so the node delays these updates until that period is over.
	QuietAfterRejoin
	// IgnoresFirstLeave: if a LeaveRequest is the first message of a reconnect, livekit-client for the web ignores its action
	// and reason and keeps retrying. A final refusal must therefore follow a ReconnectResponse or a JoinResponse.
	IgnoresFirstLeave
	// BrokenH264: LiveKit's server lists the H.264 encoder of one Android phone as unusable. H.264 is also left out of
	// the SDP answer, in case its SDK ignores the list of enabled codecs.
	BrokenH264
	// IgnoresCloseFrame: the Android SDK reconnects only once its socket has closed, even after a LeaveRequest. OkHttp
	// stops reading at a close frame and waits for the SDK to close its side, which it does only at its ping timeout. The
	// node therefore closes the connection without a close frame, which OkHttp reports immediately.
	IgnoresCloseFrame
	// RejoinsOnLeave: the Flutter SDK rejoins after a LeaveRequest even if its action is RESUME. Before livekit-ffi
	// 0.19, the Rust core takes the closing of the socket that follows for a second failure, even if it closes the
	// socket itself, and then rejoins immediately or at its next failure. Both resume if the node only closes the socket.
	RejoinsOnLeave
	// FragileResume: the Rust core rejoins if its socket closes while it resumes. A migration or a shutdown therefore
	// waits for ResumeSettleTime after a resume.
	FragileResume
	// OmitsDataTrackChannel: the sync_state of the Rust core lists no data track channel, although the client keeps
	// using it. The node derives its stream ID from that of the lossy channel, which also shows whether the channels
	// are negotiated or were opened in-band.
	OmitsDataTrackChannel
	// DropsUnlisted: when its resume ends, the Rust core (from livekit-ffi 0.12.73) reports as departed everyone who
	// was in no update since the resume began, and aborts their streams and RPCs. Its first roster must therefore be
	// complete, and include those who have yet to resume. A node that has just opened the room waits up to 1 s for the
	// room's other nodes.
	DropsUnlisted
	// LosesDataRequests: the Rust core sends a request for a data track only once, however often the application asks,
	// and also if it was lost with the socket. It repeats the request when the track's sid changes, which the
	// application does not notice (from livekit-ffi 0.12.69; before, it sees a new track). Two seconds after a resume,
	// the node therefore renames the tracks that the client does not receive, and renames them back.
	LosesDataRequests
	// LosesMutes: the Rust core does not repeat a mute request that was lost with its socket, nor does it correct the
	// mute state in its own participant updates, as the other SDKs do. After a resume, the node therefore takes audio
	// on a microphone that the client had muted for a request to unmute it, unless a host has muted it.
	LosesMutes
	// SyncAfterConnect: the Swift SDK sends its sync_state only while its subscriber transport is connected. After a node
	// failure it may therefore need an offer first, so its token describes the m-lines that this offer must contain.
	SyncAfterConnect
	// FreshSections: with encoded transforms (used for E2EE), Safari sometimes loses a track whose m-line carried another
	// track before (livekit/livekit#4474). Each track therefore gets an unused m-line.
	FreshSections
	// NoAV1: WebKit accepts AV1 on devices with a hardware decoder, but that decoder refuses a stream with more than
	// one operating point, such as one with temporal layers (RTCVideoDecoderVTBAV1.mm). It therefore never receives
	// AV1.
	NoAV1
	// ShortResend: after a resume, livekit-client resends only its last one or two reliable packets and those that it held
	// back while resuming, and none at all if last_message_seq is 0. The node therefore answers 1 instead of 0, and
	// takes a gap in the sequence numbers as a sign that the client is resuming.
	ShortResend
	// EarlyResend: livekit-client 2.26.0 resends 2 s after a ReconnectResponse. From 2.26.3, it resends as soon as the
	// browser's statistics show a new ICE session, or else after 3 s. Firefox is not known to report that session, so
	// the node waits for it as for the earlier versions. See also rtc.Options.StrictUsername.
	EarlyResend
	// DepartureBySid: livekit-client accepts a departure that names only a sid. Its token therefore lists the sids that it
	// knows; see clientview.Listing.
	DepartureBySid
	// ForgetsVideoLimits: when its resume ends, livekit-client repeats its settings only for the tracks that it is
	// receiving, so not for those of a publisher who resumes later. Its token therefore carries them. With adaptive
	// stream it sends them again once it displays the track.
	ForgetsVideoLimits
	// SyncStreams: the built-in page finds tracks by their m-lines, so it gets lip sync whatever the room's sync_streams.
	SyncStreams
	// DataReceipts: the built-in page shows a chat message as sent only once the node has acknowledged it.
	DataReceipts
	// OffersOnRequest: the built-in page answers a MediaSectionsRequirement with an offer, although it has two peer connections.
	OffersOnRequest
	// PageExtensions: the built-in page can request shared audio and the full roster, from its version 1.1.
	PageExtensions
	// StopsScreenOnMove: the built-in page stops sharing its screen when it enters another room. If the node
	// unpublished the screen, the page would tell the user that sharing needs a host's permission.
	StopsScreenOnMove
	// ChatNotes: the built-in page confirms and deletes private chat messages, from its version 1.2.
	ChatNotes
)

// ResumeSettleTime is how long a client with FragileResume takes to resume: it waits for 1 s after its offer, and the
// rest allows for a long round trip or a busy client.
const ResumeSettleTime = 2 * time.Second

// ViaHTTP is the value of ClientInfo.other_sdks for clients that connect through package whip.
const ViaHTTP = "whip"

// BuiltInPage is the value of ClientInfo.other_sdks for the page of package web.
const BuiltInPage = "maille-page"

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
	{AV1NeedsDescriptor, func(c *livekit.ClientInfo, single bool) bool {
		return single && (c.GetSdk() == livekit.ClientInfo_JS || c.GetOtherSdks() == ViaHTTP)
	}},
	{AV1OneLayerWithoutDescriptor, func(c *livekit.ClientInfo, single bool) bool { return single && isFirefox(c) }},
	{OneOffer, func(c *livekit.ClientInfo, single bool) bool { return single && c.GetOtherSdks() == ViaHTTP }},
	{QuietAfterRejoin | ForgetsVideoLimits, func(c *livekit.ClientInfo, _ bool) bool {
		return c.GetSdk() == livekit.ClientInfo_JS && !isPage(c)
	}},
	{SyncStreams | DataReceipts | OffersOnRequest | StopsScreenOnMove, func(c *livekit.ClientInfo, _ bool) bool {
		return isPage(c)
	}},
	{PageExtensions, func(c *livekit.ClientInfo, _ bool) bool { return isPage(c) && version(c.GetVersion()) > 1 }},
	{ChatNotes, func(c *livekit.ClientInfo, _ bool) bool { return isPage(c) && version(c.GetVersion()) >= 1.2 }},
	{ShortResend, func(c *livekit.ClientInfo, _ bool) bool {
		// Version 1 does not resend at all. The built-in page reports it too, and resends everything immediately.
		return c.GetSdk() == livekit.ClientInfo_JS && !strings.HasPrefix(c.GetVersion(), "1.")
	}},
	{EarlyResend, func(c *livekit.ClientInfo, _ bool) bool { return isWebSDKFrom(c, 2, 26, 3) && !isFirefox(c) }},
	{DepartureBySid, func(c *livekit.ClientInfo, _ bool) bool { return c.GetSdk() == livekit.ClientInfo_JS }},
	{IgnoresFirstLeave, func(c *livekit.ClientInfo, _ bool) bool { return c.GetSdk() == livekit.ClientInfo_JS }},
	{BrokenH264, func(c *livekit.ClientInfo, _ bool) bool { return hasBrokenH264(c) }},
	{IgnoresCloseFrame, func(c *livekit.ClientInfo, _ bool) bool { return c.GetSdk() == livekit.ClientInfo_ANDROID }},
	{RejoinsOnLeave, func(c *livekit.ClientInfo, _ bool) bool { return c.GetSdk() == livekit.ClientInfo_FLUTTER }},
	{RejoinsOnLeave | FragileResume | OmitsDataTrackChannel, func(c *livekit.ClientInfo, _ bool) bool {
		return UsesRustCore(c)
	}},
	{DropsUnlisted | LosesDataRequests | LosesMutes, func(c *livekit.ClientInfo, _ bool) bool { return UsesRustCore(c) }},
	{SyncAfterConnect, func(c *livekit.ClientInfo, single bool) bool {
		return !single && c.GetSdk() == livekit.ClientInfo_SWIFT
	}},
	{FreshSections, func(c *livekit.ClientInfo, _ bool) bool { return isWebKit(c) && c.GetOtherSdks() != ViaHTTP }},
	{NoAV1, func(c *livekit.ClientInfo, _ bool) bool { return isWebKit(c) }},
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

func isPage(c *livekit.ClientInfo) bool { return c.GetOtherSdks() == BuiltInPage }

// isPion reports whether a client is built on pion, as the Go SDK is. A client that reports neither an SDK nor a
// browser is assumed to use pion.
func isPion(c *livekit.ClientInfo) bool {
	return c.GetSdk() == livekit.ClientInfo_GO || c.GetSdk() == livekit.ClientInfo_UNKNOWN && c.GetBrowser() == ""
}

// isFirefox reports whether a client is Firefox with its own engine. On iOS, Firefox uses Safari's engine.
func isFirefox(c *livekit.ClientInfo) bool {
	return strings.EqualFold(c.GetBrowser(), "firefox") && !strings.EqualFold(c.GetOs(), "ios")
}

// isWebKit reports whether a client runs on Safari's engine, as every browser on iOS does.
func isWebKit(c *livekit.ClientInfo) bool {
	return strings.EqualFold(c.GetBrowser(), "safari") || strings.EqualFold(c.GetOs(), "ios") && c.GetBrowser() != ""
}

func hasBrokenH264(c *livekit.ClientInfo) bool {
	return strings.EqualFold(c.GetOs(), "android") && strings.EqualFold(c.GetDeviceModel(), "Xiaomi 2201117TI")
}

// AcceptsPadding reports whether a client is known to accept RTP padding on packets that carry media. The jitter buffer of
// the Go SDK discards such packets.
func AcceptsPadding(c *livekit.ClientInfo) bool { return UsesLibwebrtc(c) }

// UsesLibwebrtc reports whether a client is known to be built on libwebrtc, as browsers and the native SDKs are.
func UsesLibwebrtc(c *livekit.ClientInfo) bool {
	switch c.GetSdk() {
	case livekit.ClientInfo_JS, livekit.ClientInfo_UNITY_WEB,
		livekit.ClientInfo_SWIFT, livekit.ClientInfo_ANDROID, livekit.ClientInfo_FLUTTER,
		livekit.ClientInfo_REACT_NATIVE:
		return true
	}
	return isPage(c) || UsesRustCore(c)
}

// UsesRustCore reports whether a client is LiveKit's Rust SDK, or one of the SDKs that wrap it.
func UsesRustCore(c *livekit.ClientInfo) bool {
	switch c.GetSdk() {
	case livekit.ClientInfo_RUST, livekit.ClientInfo_PYTHON, livekit.ClientInfo_NODE, livekit.ClientInfo_CPP,
		livekit.ClientInfo_UNITY:
		return true
	}
	return false
}

// RequestsKeyframesUntilDecoded reports whether a client's keyframe requests show that it has decoded none, as package
// decoding assumes. Other clients may send them periodically. A WHEP player qualifies if it runs in a browser.
func RequestsKeyframesUntilDecoded(c *livekit.ClientInfo) bool {
	return UsesLibwebrtc(c) || c.GetOtherSdks() == ViaHTTP && c.GetBrowser() != ""
}

// firstEagerChrome is a version from which Chrome has AES-GCM for SRTP, and takes a new DTLS role with a new certificate.
const firstEagerChrome = 120

// AcceptsEagerHandshake reports whether a client is known to meet the conditions of rtc.Options.EagerHandshake. Only
// Chromium is tested. On iOS, Chrome uses Safari's engine.
func AcceptsEagerHandshake(c *livekit.ClientInfo) bool {
	major, _, _ := strings.Cut(c.GetBrowserVersion(), ".")
	version, _ := strconv.Atoi(major)
	return c.GetSdk() == livekit.ClientInfo_JS && strings.EqualFold(c.GetBrowser(), "chrome") && !strings.EqualFold(c.GetOs(), "ios") && version >= firstEagerChrome
}

// RejoinsWhileConnecting reports whether a client's first connect call is known to succeed after a request to rejoin.
// Only livekit-client from 2.25 is tested.
func RejoinsWhileConnecting(c *livekit.ClientInfo) bool { return isWebSDKFrom(c, 2, 25, 0) }

// isWebSDKFrom reports whether a client is livekit-client in the given version or a later one.
func isWebSDKFrom(c *livekit.ClientInfo, major, minor, patch int) bool {
	var v [3]int
	_, _ = fmt.Sscanf(c.GetVersion(), "%d.%d.%d", &v[0], &v[1], &v[2]) // an unknown version is 0.0.0
	return c.GetSdk() == livekit.ClientInfo_JS && slices.Compare(v[:], []int{major, minor, patch}) >= 0
}

// lastSafariVP9 is the last Safari version whose VP9 output other clients can decode.
const lastSafariVP9 = 18.3

// Publishable returns the codecs that a client may publish. It excludes codecs that the client's browser or device is
// known to encode badly.
func Publishable(all []*livekit.Codec, c *livekit.ClientInfo) []*livekit.Codec {
	browser, os := strings.ToLower(c.GetBrowser()), strings.ToLower(c.GetOs())
	return slices.DeleteFunc(slices.Clone(all), func(codec *livekit.Codec) bool {
		switch strings.ToLower(codec.Mime) {
		case "video/av1":
			return isWebKit(c)
		case "video/vp9":
			return browser == "safari" && version(c.GetBrowserVersion()) > lastSafariVP9
		case "video/h264":
			return browser == "firefox" && (os == "linux" || os == "android") || hasBrokenH264(c)
		case "video/h265":
			return browser == "firefox"
		}
		return false
	})
}

// version parses the major and minor version, so "18.3.1" becomes 18.3. It returns 0 if s is not a version.
func version(s string) float64 {
	major, rest, _ := strings.Cut(s, ".")
	minor, _, _ := strings.Cut(rest, ".")
	v, err := strconv.ParseFloat(major+"."+minor+"0", 64)
	if err != nil {
		return 0
	}
	return v
}
