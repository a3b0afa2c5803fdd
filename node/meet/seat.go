package meet

import (
	"fmt"
	"slices"

	"maille/node/auth"
	"maille/node/meet/admission"
	"maille/proto/livekit"
)

// The attributes of the service's participants. Their tokens lack canUpdateOwnMetadata, so only the server sets them.
const (
	seatAttribute  = "maille.seat"
	roleAttribute  = "maille.role"
	guestAttribute = "maille.guest"
	nameAttribute  = "maille.name" // the name without the guest mark
	handAttribute  = "handRaisedAt"
	// affiliationAttribute is colleague or external for a signed-in user.
	affiliationAttribute = "maille.affiliation"
	colleague, external  = "colleague", "external"
)

func isColleague(attributes map[string]string) bool {
	return attributes[affiliationAttribute] == colleague
}

// seat records a participant's admission. It is an attribute, so it follows the participant through refreshed tokens,
// failovers and call transfers. Participants without one, such as agents, were sent by a holder of an API key.
type seat struct {
	attendee   admission.Attendee
	round      uint32
	admittedMs int64
}

const seatFormat = "%s %d %d"

func (s seat) attributes() map[string]string {
	kind := s.attendee.Kind()
	out := map[string]string{seatAttribute: fmt.Sprintf(seatFormat, s.attendee, s.round, s.admittedMs), roleAttribute: string(kind)}
	if kind == admission.Guest || kind == admission.Phone {
		out[guestAttribute] = "true"
	}
	return out
}

func seatOf(attributes map[string]string) (s seat, ok bool) {
	_, err := fmt.Sscanf(attributes[seatAttribute], seatFormat, &s.attendee, &s.round, &s.admittedMs)
	return s, err == nil
}

// permit makes p say what an attendee may publish, and reports whether that has changed it.
func permit(p *livekit.ParticipantPermission, c admission.Controls, s admission.Standing) (changed bool) {
	could, sources := p.CanPublish, p.CanPublishSources
	if p.CanPublishSources = nil; !c.MayShare(s) { // the empty list allows everything
		p.CanPublishSources = []livekit.TrackSource{livekit.TrackSource_CAMERA, livekit.TrackSource_MICROPHONE}
	}
	if c.Webinar != nil { // in other meetings, it is left to the server API
		p.CanPublish = c.MayPublish(s)
	}
	return p.CanPublish != could || !slices.Equal(p.CanPublishSources, sources)
}

// grant gives claims an attendee's current role and permissions.
func grant(claims *auth.Claims, c admission.Controls, s admission.Standing) {
	permission := claims.Video.Permission()
	permit(permission, c, s)
	claims.Video.SetPermission(permission)
	claims.Attributes[roleAttribute] = string(c.Role(s))
}
