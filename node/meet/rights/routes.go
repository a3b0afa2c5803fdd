package rights

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// Audience says who may call a route.
type Audience int

const (
	Nobody       Audience = iota // the route has no rule
	Anyone                       // the route concerns only the caller's own browser
	Accounts                     // users who have signed in
	Applications                 // holders of an API key whose scope manages meetings
	Readers                      // holders of a link to shared files
	Invitees                     // anyone with the meeting's link
	Members                      // those who may be in the meeting now
	Moderators                   // hosts and co-hosts
	Hosts                        // the owner and the co-organisers
	Owners                       // the owner, or a holder of the host link
)

// MeetingPath starts the routes of one meeting.
const MeetingPath = "/m/api/meetings/{id}"

// rules has the audience of every route. "~" stands for MeetingPath.
var rules = map[string]Audience{
	"GET /m/api/session": Anyone,
	"POST ~/forget":      Anyone,

	"GET /m/api/meetings":  Accounts,
	"POST /m/api/meetings": Accounts,

	"GET /m/api/v1/meetings":         Applications,
	"POST /m/api/v1/meetings":        Applications,
	"GET /m/api/v1/meetings/{id}":    Applications,
	"PATCH /m/api/v1/meetings/{id}":  Applications,
	"DELETE /m/api/v1/meetings/{id}": Applications,

	"GET ~/shared/{key}":        Readers,
	"GET ~/shared/{key}/{name}": Readers,

	"POST ~/open":    Invitees,
	"POST ~/join":    Invitees, // Decide then says whether the caller enters
	"POST ~/leave":   Invitees,
	"GET ~/test":     Invitees,
	"POST ~/test":    Invitees,
	"GET ~/notices":  Invitees,
	"GET ~/calendar": Invitees,

	"GET ~/state":      Members,
	"POST ~/hand":      Members,
	"POST ~/subtitles": Members,
	"GET ~/chat":       Members, // ChatPeriods then selects the messages
	"GET /rtc/chat":    Members,

	"POST ~/chat/delete": Members, // the author or a moderator
	"DELETE /rtc/chat":   Members, // the author

	"POST ~/companion": Members,
	"POST ~/name":      Members, // a guest renames themselves, and a moderator a caller

	"POST ~/attachments":          Members, // if Controls.MayChat
	"POST ~/attachments/{item}":   Members, // only the uploader
	"GET ~/attachments/{item}":    Members, // only the readers of its message know its ID and its key
	"DELETE ~/attachments/{item}": Members, // the uploader or a moderator

	"GET ~/groups":          Members,
	"POST ~/groups/choose":  Members, // if Controls.MayEnterGroup
	"POST ~/groups/help":    Members,
	"POST ~/groups/open":    Moderators,
	"POST ~/groups/add":     Moderators,
	"POST ~/groups/return":  Moderators,
	"POST ~/groups/assign":  Moderators,
	"POST ~/groups/timer":   Moderators,
	"POST ~/groups/message": Moderators,
	"POST ~/groups/close":   Moderators,
	"POST ~/groups/plan":    Hosts,

	"GET ~/polls":                Members, // the room's disclosure rule then selects the results
	"GET ~/polls/{item}":         Members,
	"POST ~/polls/{item}/ballot": Members,
	"GET ~/voters":               Moderators,
	"POST ~/polls":               Moderators,
	"POST ~/polls/{item}/open":   Moderators,
	"POST ~/polls/{item}/close":  Moderators,
	"POST ~/polls/{item}/cancel": Moderators,
	"POST ~/polls/{item}/record": Moderators,
	"DELETE ~/polls/{item}":      Moderators, // a co-host can only delete a draft
	"GET ~/poll-report":          Hosts,

	"GET ~/council":          Moderators,
	"POST ~/council/sitting": Moderators,
	"POST ~/council/members": Hosts,
	"POST ~/council/rules":   Hosts,

	"POST ~/stream/start":    Hosts,
	"POST ~/stream/continue": Hosts,
	"POST ~/stream/stop":     Moderators, // a clerk must be able to close a session

	"POST ~/admit":           Moderators,
	"POST ~/refuse":          Moderators,
	"POST ~/hold":            Moderators,
	"POST ~/remove":          Moderators,
	"POST ~/readmit":         Moderators,
	"POST ~/lock":            Moderators,
	"POST ~/mute":            Moderators,
	"POST ~/lower":           Moderators,
	"POST ~/screen":          Moderators,
	"POST ~/webinar":         Moderators,
	"POST ~/floor":           Moderators,
	"POST ~/interpreter":     Moderators,
	"POST ~/end":             Moderators,
	"POST ~/chat/mode":       Moderators,
	"POST ~/chat/history":    Moderators,
	"POST ~/chat/private":    Moderators,
	"POST ~/transcription":   Moderators,
	"POST ~/room-microphone": Moderators,
	"POST ~/recording/start": Moderators,
	"POST ~/recording/stop":  Moderators,

	"PATCH ~":                     Hosts,
	"POST ~/cohost":               Hosts,
	"POST ~/revoke":               Hosts,
	"DELETE ~/organisers":         Hosts, // a co-organiser can only step down
	"GET ~/files":                 Hosts,
	"GET ~/files/{name}":          Hosts,
	"DELETE ~/files/{item}":       Hosts,
	"POST ~/files/{item}/retry":   Hosts,
	"POST ~/files/{item}/edit":    Hosts,
	"POST ~/files/{item}/approve": Hosts,
	"POST ~/files/{item}/rewrite": Hosts,
	"POST ~/shares":               Hosts,
	"DELETE ~/shares/{item}":      Hosts,
	"GET ~/attendance":            Hosts,
	"DELETE ~/attendance":         Hosts,

	"DELETE ~":          Owners,
	"POST ~/organisers": Owners,
	"POST ~/owner":      Owners,
}

// AudienceOf returns the rule for a pattern of http.ServeMux.
func AudienceOf(pattern string) Audience { return rules[strings.Replace(pattern, MeetingPath, "~", 1)] }

// Routes returns the patterns that have a rule, sorted.
func Routes() (patterns []string) {
	for route := range maps.Keys(rules) {
		patterns = append(patterns, strings.Replace(route, "~", MeetingPath, 1))
	}
	slices.Sort(patterns)
	return patterns
}

// Caller is what is known about the sender of a request.
type Caller struct {
	// Proved is the audience that the credential shows by itself. A meeting's link, pass or token shows Invitees, and
	// the other fields then apply. A token that a backend has signed shows Members.
	Proved   Audience
	Controls Controls
	Standing Standing
	Proof    Proof
}

// Role returns the caller's current role.
func (c Caller) Role() Role { return c.Controls.Role(c.Standing) }

// Allow returns Admitted if the caller belongs to an audience now, and otherwise the reason why not.
func (c Caller) Allow(who Audience, now time.Time) Verdict {
	switch role := c.Role(); {
	case who == Nobody:
		return Forbidden
	case c.Proof.Revoked:
		return SignedOut
	case who == Anyone, who == c.Proved:
		return Admitted
	case who == Accounts:
		return SignInRequired
	case c.Proved != Invitees, who < Invitees, who == Owners && role == Host && !c.Standing.Owner:
		return Forbidden
	case role == Host:
		return Admitted
	case c.Proof.AdmittedMs == 0:
		return Forbidden
	case c.Proof.Round != c.Controls.Meeting.Round:
		return Ended
	case who >= Hosts, who == Moderators && role != Cohost:
		return Forbidden
	}
	return c.Controls.Decide(c.Standing, c.Proof, now)
}
