package livekit

// The values of WebinarAttribute.
const Audience, Presenter = "audience", "presenter"

// HandFormat is the format of HandAttribute, which is that of JavaScript's Date.toISOString.
const HandFormat = "2006-01-02T15:04:05.000Z"

// InAudience reports whether a participant is told only about a webinar's stage.
func InAudience(p *ParticipantInfo) bool { return p.GetAttributes()[WebinarAttribute] == Audience }

// Sidelined reports whether a participant may receive nothing from the room now.
func Sidelined(p *ParticipantInfo) bool { return p.GetAttributes()[SidelinedAttribute] == "true" }

// Interprets reports whether a participant's camera has priority over other video. The attribute does not count for one
// who could have set it themselves.
func Interprets(p *ParticipantInfo) bool {
	return p.GetAttributes()[InterpreterAttribute] == "true" && !p.GetPermission().GetCanUpdateMetadata()
}

// Encrypts reports whether a participant is the page of an end-to-end encrypted meeting. Unlike LiveKit's SDKs, it
// leaves RED's headers in the clear, and finds a frame's key from the frame alone.
func Encrypts(p *ParticipantInfo) bool {
	return p.GetAttributes()[EncryptedAttribute] == "true" && !p.GetPermission().GetCanUpdateMetadata()
}
