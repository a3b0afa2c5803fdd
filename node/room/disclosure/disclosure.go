// Package disclosure is the one rule for everything that leaves a room: may this recipient receive this item, made by
// this sender at this time?
//
// Rosters, subscriptions, data packets, subtitles, recorders, the transcriber and the chat history all ask Allows.
// TestEveryOutputAsks fails for an output that does not. Who is admitted, and with which permissions, is decided
// elsewhere: by a token, the server API or package meet/rights. The package does no I/O.
package disclosure

import (
	"slices"
	"strconv"
	"time"

	"maille/node/room/roster"
	"maille/proto/livekit"
)

// Kind says what an item reveals.
type Kind uint8

const (
	// Presence is that the sender is in the room, with their name and state.
	Presence Kind = iota
	// Publication is that the sender offers a track, and the blobs that describe it.
	Publication
	// Media is the content of an audio, video or data track.
	Media
	// Message is a data packet, or its copy in the chat history.
	Message
	// Aside is a data packet from a webinar's audience that nobody wrote, such as a DTMF digit, a reaction or an SDK's
	// reply to an RPC. It names its sender, who has not chosen to appear.
	Aside
	Subtitle
	Metrics
	// Control is a packet that keeps a page working, and reveals nothing that was said: a node's notice or request, or
	// the key agreement.
	Control
)

// Item is something that an output is about to reveal.
type Item struct {
	Kind Kind
	// From is required for Presence, Publication and Media. Wrote means that they have written to the whole room.
	From  *roster.Member
	Wrote bool
	// Track is the sid of Media.
	Track string
	// To holds the identities to which a packet is addressed, or none for a broadcast.
	To []string
	// Made is when the item's oldest part was said, shown or written. It is zero for what is happening now.
	Made time.Time
}

// Period is a time during which a recipient was admitted or sidelined. Until is zero while it lasts.
type Period struct{ From, Until time.Time }

// Recipient is a participant, or a group of them if Info has no identity.
type Recipient struct {
	Info *livekit.ParticipantInfo
	// Capture marks a recorder or the transcriber, whose output can reach anyone.
	Capture  bool
	Admitted []Period
	// Sidelined holds the periods in which the recipient was in the room, but could receive nothing from it.
	Sidelined []Period
}

var subscriber = &livekit.ParticipantPermission{CanSubscribe: true}

// These recipients stand for groups that get the same output.
var (
	// Participants are those outside a webinar's audience.
	Participants = Recipient{Info: &livekit.ParticipantInfo{Permission: subscriber}}
	Audience     = Recipient{Info: &livekit.ParticipantInfo{
		Permission: subscriber, Attributes: map[string]string{livekit.WebinarAttribute: livekit.Audience},
	}}
	Transcriber = Recipient{Info: Participants.Info, Capture: true}
)

// Allows reports whether a recipient may receive an item.
func Allows(to Recipient, item Item) bool {
	if !to.wasAdmitted(item.Made) || len(item.To) > 0 && !slices.Contains(item.To, to.Info.Identity) {
		return false
	}
	if to.isSidelined(item) {
		return false
	}
	permission := to.Info.GetPermission()
	switch item.Kind {
	case Presence:
		return to.knowsOf(item)
	case Publication:
		return permission.GetCanSubscribe() && to.knowsOf(item)
	case Media:
		return permission.GetCanSubscribe() && to.knowsOf(item) && to.isPermitted(item)
	case Message, Control:
		return true
	case Aside:
		return !to.Capture && !livekit.InAudience(to.Info)
	case Subtitle:
		return permission.GetCanSubscribe()
	case Metrics:
		return permission.GetCanSubscribeMetrics()
	}
	return false
}

// AllowsLive is Allows for a participant and the current content of a track.
func AllowsLive(to *livekit.ParticipantInfo, from *roster.Member, track string) bool {
	return Allows(Recipient{Info: to}, Item{Kind: Media, From: from, Track: track})
}

// Subscribes reports whether a participant may receive any track now.
func Subscribes(to *livekit.ParticipantInfo) bool {
	return to.GetPermission().GetCanSubscribe() && !livekit.Sidelined(to)
}

// Clock is a node's own time, and that of the cluster.
type Clock interface {
	Now() time.Time
	AgreedNow() time.Time
}

// Session returns a participant as the recipient of what their node has stored. admitted is by that node's own clock,
// like Item.Made.
func Session(info *livekit.ParticipantInfo, admitted time.Time, clock Clock) Recipient {
	r := Recipient{Info: info, Admitted: []Period{{From: admitted}}}
	if value := info.GetAttributes()[livekit.SidelinedAttribute]; value != "" {
		if ms, err := strconv.ParseInt(value, 10, 64); err == nil {
			r.Sidelined = []Period{{Until: time.UnixMilli(ms).Add(clock.Now().Sub(clock.AgreedNow()))}}
		}
	}
	return r
}

// isSidelined leaves a sidelined participant the list of participants, and the messages that name them as a recipient.
func (r Recipient) isSidelined(item Item) bool {
	if item.Kind == Presence || item.Kind == Control || item.Kind == Message && len(item.To) > 0 {
		return false
	}
	return livekit.Sidelined(r.Info) || !item.Made.IsZero() && within(r.Sidelined, item.Made)
}

func (r Recipient) wasAdmitted(at time.Time) bool { return at.IsZero() || within(r.Admitted, at) }

func within(periods []Period, at time.Time) bool {
	return slices.ContainsFunc(periods, func(p Period) bool {
		return !at.Before(p.From) && (p.Until.IsZero() || at.Before(p.Until))
	})
}

// knowsOf keeps a webinar's audience anonymous. Writing shows an attendee to the others, but not to a capture, which
// does not contain the chat.
func (r Recipient) knowsOf(item Item) bool {
	switch from := item.From; {
	case from.Hidden:
		return false
	case from.Info.GetPermission().GetCanPublish() || !livekit.InAudience(from.Info):
		return true
	case r.Capture:
		return false
	}
	return item.Wrote || !livekit.InAudience(r.Info)
}

// isPermitted applies the publisher's own subscription permissions, which can only name individuals.
func (r Recipient) isPermitted(item Item) bool {
	return !item.From.Restricted() || r.Info.Identity != "" && item.From.Permits(r.Info, item.Track)
}
