package credentials

import (
	"fmt"
	"slices"

	"maille/node/auth"
	"maille/node/meet/rights"
	"maille/proto/livekit"
)

// The attributes of the service's participants. Their tokens lack canUpdateOwnMetadata, so only the server sets them.
const (
	seatAttribute   = "maille.seat"
	signInAttribute = "maille.signin" // see SealSignIn
	RoleAttribute   = "maille.role"
	GuestAttribute  = "maille.guest"
	NameAttribute   = "maille.name" // the name without the guest mark
	HandAttribute   = "handRaisedAt"
	// ListedAttribute marks a participant to whom the attendance list was announced. No other is listed.
	ListedAttribute = "maille.attendance"
	// AffiliationAttribute is Colleague or External for a signed-in user.
	AffiliationAttribute = "maille.affiliation"
	Colleague, External  = "colleague", "external"
)

// Seat records a participant's admission. It is in attributes, so it follows the participant through refreshed tokens,
// failovers and call transfers. Participants without one, such as agents, were sent by a holder of an API key.
type Seat struct {
	Attendee   rights.Attendee
	Round      uint32
	AdmittedMs int64
	// These fields describe a signed-in user. v1.1.0 does not set SignIn, which is a result of SealSignIn.
	Affiliation, SignIn string
}

const seatFormat = "%s %d %d"

// Attributes returns the attributes that SeatOf reads, and those that describe the attendee's kind.
func (s Seat) Attributes() map[string]string {
	kind := s.Attendee.Kind()
	out := map[string]string{
		seatAttribute: fmt.Sprintf(seatFormat, s.Attendee, s.Round, s.AdmittedMs), RoleAttribute: string(kind),
	}
	if kind == rights.Guest || kind == rights.Phone {
		out[GuestAttribute] = "true"
	}
	for name, value := range map[string]string{AffiliationAttribute: s.Affiliation, signInAttribute: s.SignIn} {
		if value != "" {
			out[name] = value
		}
	}
	return out
}

// SeatOf returns the seat of a token or a participant.
func SeatOf(attributes map[string]string) (s Seat, ok bool) {
	s.Affiliation, s.SignIn = attributes[AffiliationAttribute], attributes[signInAttribute]
	_, err := fmt.Sscanf(attributes[seatAttribute], seatFormat, &s.Attendee, &s.Round, &s.AdmittedMs)
	return s, err == nil
}

// Moderates reports whether the room lists a participant as a host or a co-host.
func Moderates(p *livekit.ParticipantInfo) bool {
	return rights.Role(p.Attributes[RoleAttribute]).Moderates()
}

// Permit makes p say what an attendee may publish, and reports whether that has changed it.
func Permit(p *livekit.ParticipantPermission, c rights.Controls, s rights.Standing) (changed bool) {
	could, sources := p.CanPublish, p.CanPublishSources
	p.CanPublishSources = nil // allows everything
	if !c.MayShare(s) {
		p.CanPublishSources = []livekit.TrackSource{livekit.TrackSource_CAMERA, livekit.TrackSource_MICROPHONE}
	}
	if c.Webinar != nil { // in other meetings, it is left to the server API
		p.CanPublish = c.MayPublish(s)
	}
	return p.CanPublish != could || !slices.Equal(p.CanPublishSources, sources)
}

// Grant gives claims an attendee's current role and permissions.
func Grant(claims *auth.Claims, c rights.Controls, s rights.Standing) {
	permission := claims.Video.Permission()
	Permit(permission, c, s)
	claims.Video.SetPermission(permission)
	claims.Attributes[RoleAttribute] = string(c.Role(s))
}
