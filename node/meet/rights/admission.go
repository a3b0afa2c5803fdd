// Package rights is the policy of the meeting service: it answers whether a person may do or see something now. It does
// no I/O, and every route, join, running session and replay asks it.
//
//   - admission.go decides who may be in a meeting, and in which role.
//   - routes.go has the rule of each route.
//   - groups.go decides in which of a meeting's rooms a person belongs.
//   - sidelined.go decides who receives nothing from the main room, although they are in it.
//   - closings.go decides when a closed session pauses the live outputs.
//   - replay.go decides which earlier chat messages a person may read.
//
// A participant receives only what is said while they are admitted. They get no subtitle of an utterance that started
// before they joined, and their video starts at least 2 s after the host's decision, because a subscription starts with
// stored frames. Frames that another node has just replayed can be up to 2 s older for each link.
//
// A lock spares a participant whose node has failed, restarted or moved them for a minute after the room has found them
// missing, and one who is between two groups for up to 2 minutes.
package rights

import (
	"math"
	"slices"
	"strings"
	"time"

	"maille/node/room/disclosure"
	meetpb "maille/proto/meet"
)

// Role is what an attendee is in a meeting.
type Role string

const (
	Host   Role = "host" // the owner, a co-organiser, or a holder of the host link
	Cohost Role = "cohost"
	User   Role = "user" // signed in
	Guest  Role = "guest"
	Phone  Role = "phone"
)

// Moderates reports whether the role can use the host's controls.
func (r Role) Moderates() bool { return r == Host || r == Cohost }

// Attendee identifies a user, a browser or a phone call in one meeting, as "kind-pseudonym". It survives a reload.
type Attendee string

// Kind returns the role that the attendee has proved, which is never Cohost.
func (a Attendee) Kind() Role {
	kind, _, _ := strings.Cut(string(a), "-")
	return Role(kind)
}

// Person returns the pseudonym, which stays the same when a user becomes a host or ceases to be one.
func (a Attendee) Person() string {
	_, pseudonym, _ := strings.Cut(string(a), "-")
	return pseudonym
}

// As returns the same person under another kind.
func (a Attendee) As(kind Role) Attendee { return Attendee(string(kind) + "-" + a.Person()) }

// Aliases returns the attendees under which hosts may have decided about this person.
func (a Attendee) Aliases() []Attendee {
	if kind := a.Kind(); kind == Host || kind == User {
		return []Attendee{a.As(Host), a.As(User)}
	}
	return []Attendee{a}
}

// Verdict is the policy's answer.
type Verdict string

const (
	Admitted       Verdict = "admitted"
	NeedsApproval  Verdict = "approval"
	Ended          Verdict = "ended"
	Locked         Verdict = "locked"
	Removed        Verdict = "removed"
	Held           Verdict = "held" // a host has sent the attendee to the waiting room
	SignInRequired Verdict = "sign_in_required"
	SignedOut      Verdict = "signed_out"
	Forbidden      Verdict = "forbidden"
)

const (
	// closedPeriod is how long only a host can reopen a meeting that was ended. Afterwards the link works as usual, for
	// the next meeting of a series.
	closedPeriod = time.Hour
	// ResumePeriod is longer than a failover, during which a participant can be missing from the room's list.
	ResumePeriod = time.Minute
)

// Controls holds the hosts' decisions about a meeting's current round. A decision that was not made is nil.
type Controls struct {
	Meeting *meetpb.Meeting
	Lock    *meetpb.Decision
	// Screening cancels the earlier tokens of those who are not present. If it is on, see Screens.
	Screening *meetpb.Decision
	AnyoneOut bool             // a removal is in force; only set while Screening is
	Screen    *meetpb.Decision // screen sharing
	Webinar   *meetpb.Decision
	Chat      *meetpb.Decision // everyone may read the earlier messages
	// ChatClosed lets only hosts and co-hosts write, and ChatOff nobody.
	ChatClosed, ChatOff *meetpb.Decision
	PrivateChat         *meetpb.Decision
	Reopened            bool // a host has joined since the meeting was ended
	// Groups are those that were opened last, in any round. See OpenGroups.
	Groups *meetpb.Groups
	// FinishedMs is when the room last closed. Earlier tokens and decisions have lapsed, except for restrictions.
	FinishedMs int64
}

// Standing holds the hosts' decisions about one person, under any of their aliases.
type Standing struct {
	Attendee                                  Attendee
	Admission, Removal, Cohost, Screen, Floor *meetpb.Decision
	// Presence is dated like the last restriction from whose list of those present a failover had kept the attendee.
	Presence    *meetpb.Decision
	Hand        *meetpb.Decision // dated when it was raised or lowered
	Interpreter *meetpb.Decision
	Name        *meetpb.Decision // of a phone caller
	// Assignment replaces the group in which the person was when the groups opened.
	Assignment *meetpb.Decision
	// Sidelined is as a node has last noted it; see SidelinedRecord.
	Sidelined *meetpb.Decision
	// FormerHost makes a user of a host who has been replaced.
	FormerHost bool
	Owner      bool // the person owns the meeting, or its hosts have no accounts
}

// Kind is like Attendee.Kind, but current.
func (s Standing) Kind() Role {
	if s.FormerHost {
		return User
	}
	return s.Attendee.Kind()
}

// Proof is what a token or a pass says about its holder's past. Times are Unix milliseconds, or 0.
type Proof struct {
	// AdmittedMs is when a node admitted the holder in Round. It suffices on a node that has not received the host's
	// approval yet.
	AdmittedMs int64
	Round      uint32
	// The holder's session lasted at least from JoinedMs to SeenMs.
	JoinedMs, SeenMs int64
	// WaitingMs is since when the holder's page has been waiting for a host.
	WaitingMs int64
	Resuming  bool
	Colleague bool
	// Revoked is true if the credential derives from a sign-in that has been ended.
	Revoked bool
}

// Connected is the value of Proof.SeenMs for a session that is running.
const Connected = math.MaxInt64

func (c Controls) valid(d *meetpb.Decision) bool {
	return d.GetLasting() || d.GetMadeMs() > c.FinishedMs
}

// InForce reports whether a decision is on and has not lapsed.
func (c Controls) InForce(d *meetpb.Decision) bool { return c.valid(d) && d.On }

// Closed reports whether the meeting was ended, and waits for a host to reopen it.
func (c Controls) Closed(now time.Time) bool {
	return !c.Reopened && now.Before(time.Unix(c.Meeting.EndedS, 0).Add(closedPeriod))
}

// Role returns an attendee's current role.
func (c Controls) Role(s Standing) Role {
	if kind := s.Kind(); kind != User && kind != Guest || !c.InForce(s.Cohost) || c.InForce(s.Removal) {
		return kind
	}
	return Cohost
}

// MayShare reports whether an attendee may share a screen. Of a general and an individual decision, the later one
// counts.
func (c Controls) MayShare(s Standing) bool {
	d := c.Screen
	if s.Screen.GetMadeMs() >= d.GetMadeMs() {
		d = s.Screen
	}
	return c.Role(s).Moderates() || !c.valid(d) || d.On
}

// MayPublish is false for the audience of a webinar. A floor that was given in an earlier webinar does not count. A
// sign-language interpreter needs none.
func (c Controls) MayPublish(s Standing) bool {
	hasFloor := s.Floor.GetOn() && s.Floor.MadeMs > c.Webinar.GetMadeMs()
	return !c.InForce(c.Webinar) || c.Role(s).Moderates() || hasFloor || c.InForce(s.Interpreter)
}

// ChatMode says who may write in the chat.
type ChatMode string

// The values appear in the API.
const (
	ChatForEveryone ChatMode = "everyone"
	ChatForHosts    ChatMode = "hosts"
	ChatOff         ChatMode = "off"
)

// ChatMode returns the mode in force.
func (c Controls) ChatMode() ChatMode {
	switch {
	case c.InForce(c.ChatOff):
		return ChatOff
	case c.InForce(c.ChatClosed):
		return ChatForHosts
	}
	return ChatForEveryone
}

// MayChat reports whether an attendee may write in the chat.
func (c Controls) MayChat(s Standing) bool {
	return c.ChatMode() == ChatForEveryone || c.ChatMode() == ChatForHosts && c.Role(s).Moderates()
}

// AllowsPrivateChat reports whether participants may send private messages.
func (c Controls) AllowsPrivateChat() bool { return !c.valid(c.PrivateChat) || c.PrivateChat.On }

// Decide returns whether an attendee may be in the meeting now.
func (c Controls) Decide(s Standing, p Proof, now time.Time) Verdict {
	aliases := s.Attendee.Aliases()
	same := func(other string) bool { return slices.Contains(aliases, Attendee(other)) }
	wasPresent := func(d *meetpb.Decision) bool {
		return c.valid(d) &&
			(slices.ContainsFunc(d.Present, same) || s.Presence.GetMadeMs() >= d.MadeMs || p.spans(d.MadeMs, now))
	}
	if s.FormerHost && p.SeenMs != Connected { // they entered by a right that has been withdrawn
		p.AdmittedMs = 0
	}
	signedIn, access := s.Kind() == User, c.Meeting.Access
	switch {
	case p.Revoked:
		return SignedOut
	case c.Role(s).Moderates():
		return Admitted
	case c.InForce(s.Removal) && s.Removal.Waiting:
		return Held
	case c.InForce(s.Removal):
		return Removed
	case c.InForce(c.Lock) && !wasPresent(c.Lock):
		return Locked
	case p.AdmittedMs > max(c.FinishedMs, c.Screening.GetMadeMs()), wasPresent(c.Screening):
		return Admitted
	case access == meetpb.Access_SIGNED_IN && !signedIn:
		return SignInRequired
	case c.Closed(now):
		return Ended
	case c.InForce(s.Admission), c.isOpenTo(signedIn, p):
		return Admitted
	case c.InForce(c.Lock) && c.Lock.MadeMs > c.FinishedMs: // a former host who was present
		return Locked
	}
	return NeedsApproval
}

// isOpenTo reports whether the meeting's access lets someone in without approval. A page that waits asks again by
// itself, so for it the end of a restriction is not enough: a host must have changed the access since.
func (c Controls) isOpenTo(signedIn bool, p Proof) bool {
	accessChanged := c.Screening.GetMadeMs() >= p.WaitingMs && !c.Screening.GetOn()
	if p.WaitingMs != 0 && !accessChanged {
		return false
	}
	switch c.Meeting.Access {
	case meetpb.Access_SIGNED_IN:
		return signedIn
	case meetpb.Access_LINK:
		return signedIn || !c.Screens()
	}
	return c.Meeting.Access == meetpb.Access_COLLEAGUES && p.Colleague
}

// Screens reports whether new guests need approval although the link is open, because someone who was sent out could
// return from a private window.
func (c Controls) Screens() bool { return c.InForce(c.Screening) && c.AnyoneOut }

// AdmittedSince returns the time before which an attendee who is now admitted may have been kept out, or 0.
func (c Controls) AdmittedSince(s Standing, p Proof, now time.Time) int64 {
	if c.Role(s) == Host {
		return 0
	}
	if c.Decide(s, Proof{Colleague: p.Colleague}, now) != Admitted { // this node has not received the approval yet
		return p.AdmittedMs
	}
	return max(s.Admission.GetMadeMs(), s.Removal.GetMadeMs(), c.Lock.GetMadeMs(), c.Screening.GetMadeMs())
}

// AdmittedPeriods returns the times during which an attendee who is now admitted was not kept out. Unlike
// AdmittedSince, it has those before the first lock, and those of a co-host, whom no lock keeps out.
func (c Controls) AdmittedPeriods(s Standing, p Proof, now time.Time) []disclosure.Period {
	periods := []disclosure.Period{{From: time.UnixMilli(c.AdmittedSince(s, p, now))}}
	if c.Role(s) == Cohost {
		periods = append(periods, disclosure.Period{From: time.UnixMilli(s.Cohost.MadeMs)})
	}
	if locks := History(c.Lock); len(locks) > 0 && len(locks) < historyLimit {
		c.Lock = nil
		periods = append(periods,
			disclosure.Period{From: time.UnixMilli(c.AdmittedSince(s, p, now)), Until: time.UnixMilli(locks[0])})
	}
	return periods
}

// spans reports whether the holder's session was running at the given time.
func (p Proof) spans(ms int64, now time.Time) bool {
	return p.JoinedMs != 0 && p.JoinedMs < ms && (p.SeenMs >= ms || p.Resuming && now.Sub(time.UnixMilli(ms)) < ResumePeriod)
}
