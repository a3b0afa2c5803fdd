package credentials

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"maille/node/auth"
	"maille/node/meet/rights"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// The values of livekit.AffiliationAttribute.
const Colleague, External = "colleague", "external"

// Seat records a participant's admission. It is in attributes, so it follows the participant through refreshed tokens,
// failovers and call transfers. Participants without one, such as agents, were sent by a holder of an API key.
type Seat struct {
	Attendee   rights.Attendee
	Round      uint32
	AdmittedMs int64
	// Person is that of the pass. SeatOf leaves it empty if it is the attendee's own.
	Person string
	// These fields describe a signed-in user. SignIn is a result of SealSignIn.
	Affiliation, SignIn string
}

const seatFormat = "%s %d %d"

// Attributes returns the attributes that SeatOf reads, and those that describe the attendee's kind.
func (s Seat) Attributes() map[string]string {
	kind := s.Attendee.Kind()
	out := map[string]string{
		livekit.SeatAttribute: fmt.Sprintf(seatFormat, s.Attendee, s.Round, s.AdmittedMs),
		livekit.RoleAttribute: string(kind),
	}
	if kind == rights.Guest || kind == rights.Phone {
		out[livekit.GuestAttribute] = "true"
	}
	if s.Person != "" && s.Person != s.Attendee.Person() {
		out[livekit.SeatAttribute] += " " + s.Person // v1.4.0 ignores what follows seatFormat
	}
	optional := map[string]string{livekit.AffiliationAttribute: s.Affiliation, livekit.SignInAttribute: s.SignIn}
	for name, value := range optional {
		if value != "" {
			out[name] = value
		}
	}
	return out
}

// SeatOf returns the seat of a token or a participant.
func SeatOf(attributes map[string]string) (s Seat, ok bool) {
	s.Affiliation, s.SignIn = attributes[livekit.AffiliationAttribute], attributes[livekit.SignInAttribute]
	n, _ := fmt.Sscanf(attributes[livekit.SeatAttribute], seatFormat+" %s", &s.Attendee, &s.Round, &s.AdmittedMs, &s.Person)
	return s, n >= 3 // Person is optional
}

// LastingAttendee returns the attendee under a pseudonym that stays the same when the link is revoked.
func (s Seat) LastingAttendee() rights.Attendee {
	if s.Person == "" {
		return s.Attendee
	}
	return rights.Attendee(string(s.Attendee.Kind()) + "-" + s.Person)
}

// Permit makes p say what an attendee may publish, and reports whether that has changed it.
func Permit(p *livekit.ParticipantPermission, c rights.Controls, s rights.Standing) (changed bool) {
	could, wrote, sources := p.CanPublish, p.CanPublishData, p.CanPublishSources
	p.CanPublishSources = nil // allows everything
	if !c.MayShare(s) {
		p.CanPublishSources = []livekit.TrackSource{livekit.TrackSource_CAMERA, livekit.TrackSource_MICROPHONE}
	}
	if c.Webinar != nil { // in other meetings, it is left to the server API
		p.CanPublish = c.MayPublish(s)
	}
	if c.ChatClosed != nil {
		p.CanPublishData = c.MayChat(s)
	}
	return p.CanPublish != could || p.CanPublishData != wrote || !slices.Equal(p.CanPublishSources, sources)
}

// Grant gives claims an attendee's current role and permissions.
func Grant(claims *auth.Claims, c rights.Controls, s rights.Standing) {
	permission := claims.Video.Permission()
	Permit(permission, c, s)
	claims.Video.SetPermission(permission)
	claims.Name = HideAddress(claims.Name, claims.Attributes)
	Describe(claims.Attributes, c, s)
	DropLoweredHand(claims.Attributes, s)
	if c.InForce(s.Hand) {
		claims.Attributes[livekit.HandAttribute] = time.UnixMilli(s.Hand.MadeMs).UTC().Format(livekit.HandFormat)
	}
}

// DropLoweredHand removes the hand of a token or an earlier session, if it has been lowered since it was raised.
func DropLoweredHand(attributes map[string]string, s rights.Standing) {
	raised, err := time.Parse(livekit.HandFormat, attributes[livekit.HandAttribute])
	if err == nil && !s.Hand.GetOn() && s.Hand.GetMadeMs() >= raised.UnixMilli() {
		delete(attributes, livekit.HandAttribute)
	}
}

// Described returns the attributes that follow from the hosts' decisions. An empty value means none.
func Described(c rights.Controls, s rights.Standing) map[string]string {
	role, part := c.Role(s), ""
	switch {
	case !c.InForce(c.Webinar):
	case role.Moderates():
		part = livekit.Presenter
	default:
		part = livekit.Audience
	}
	return map[string]string{
		livekit.RoleAttribute: string(role), livekit.WebinarAttribute: part,
		livekit.InterpreterAttribute:    flag(c.InForce(s.Interpreter)),
		livekit.PrivateChatOffAttribute: flag(!c.AllowsPrivateChat()),
		livekit.SidelinedAttribute:      sidelinedValue(s.Sidelined),
	}
}

func sidelinedValue(record *meetpb.Decision) string {
	if record == nil || record.On {
		return flag(record.GetOn())
	}
	return fmt.Sprint(record.MadeMs)
}

func flag(on bool) string {
	if on {
		return "true"
	}
	return ""
}

// CompanionValue returns the value of livekit.CompanionAttribute for a tab's choice. An empty value means none.
func CompanionValue(choice *meetpb.Decision) string {
	return cmp.Or(choice.GetWith(), flag(choice.GetOn()))
}

// DescribeCompanion applies a tab's choice to attributes. It leaves them unchanged for nil, because this node may not
// have received the choice yet.
func DescribeCompanion(attributes map[string]string, choice *meetpb.Decision) {
	switch {
	case choice.GetOn():
		attributes[livekit.CompanionAttribute] = CompanionValue(choice)
	case choice != nil:
		delete(attributes, livekit.CompanionAttribute)
	}
}

// Describe applies Described to attributes.
func Describe(attributes map[string]string, c rights.Controls, s rights.Standing) {
	for name, value := range Described(c, s) {
		if delete(attributes, name); value != "" {
			attributes[name] = value
		}
	}
}
