package livekit

// Extensions for the built-in page, from its version 1.1. The page requests one by subscribing to it like a track, so that
// a SyncState repeats the request. A node lists those that it offers in ServerInfo.debug_info.
const (
	// SharedAudio leaves the choice of audio tracks to the node, which switches speakers onto a few fixed streams.
	SharedAudio = "TR_shared_audio"
	// FullRoster is offered to a page that was sent only a part of a crowd.
	FullRoster = "TR_full_roster"
)

// UndecodablePrefix precedes the sid of a video whose primary codec the page receives but cannot decode. The page
// unsubscribes from that name, which has no effect on a node of v1.3.0.
const UndecodablePrefix = "TR_undecodable:"

// WebinarAttribute is set on the participants of a webinar, to Audience or to Presenter. A participant who may update
// their own attributes can leave the audience.
const (
	WebinarAttribute    = "maille.webinar"
	Audience, Presenter = "audience", "presenter"
)

// InAudience reports whether a participant is told only about a webinar's stage.
func InAudience(p *ParticipantInfo) bool { return p.GetAttributes()[WebinarAttribute] == Audience }

// InterpreterAttribute is "true" for a sign-language interpreter.
const InterpreterAttribute = "maille.interpreter"

// Interprets reports whether a participant's camera has priority over other video. The attribute does not count for one
// who could have set it themselves.
func Interprets(p *ParticipantInfo) bool {
	return p.GetAttributes()[InterpreterAttribute] == "true" && !p.GetPermission().GetCanUpdateMetadata()
}

// HandAttribute holds the time at which a participant raised their hand, in HandFormat, which is that of JavaScript's
// Date.toISOString.
const (
	HandAttribute = "handRaisedAt"
	HandFormat    = "2006-01-02T15:04:05.000Z"
)
