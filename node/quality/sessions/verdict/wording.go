package verdict

import (
	"cmp"
	"slices"
	"strings"

	"maille/node/quality/connevent"
	"maille/proto/livekit"
	sessionspb "maille/proto/sessions"
)

// This file puts the codes of a stored session into words, for the console and the command line.

const (
	// NodeFailure is the leave reason of a session whose node stopped without recording its end.
	NodeFailure = "NODE_FAILURE"
	// CrashEvent names the event whose detail is a connevent.Crash.
	CrashEvent = "crash"
)

// leaveReasons explains LiveKit's disconnect reasons. Each text is a clause.
var leaveReasons = map[livekit.DisconnectReason]string{
	livekit.DisconnectReason_UNKNOWN_REASON:      "the reason is unknown",
	livekit.DisconnectReason_CLIENT_INITIATED:    "the participant left",
	livekit.DisconnectReason_DUPLICATE_IDENTITY:  "the same identity joined again",
	livekit.DisconnectReason_SERVER_SHUTDOWN:     "the node was shutting down",
	livekit.DisconnectReason_PARTICIPANT_REMOVED: "the participant was removed",
	livekit.DisconnectReason_ROOM_DELETED:        "the room was deleted",
	livekit.DisconnectReason_STATE_MISMATCH:      "the session could not continue, so the client was asked to rejoin",
	livekit.DisconnectReason_JOIN_FAILURE:        "the join failed",
	livekit.DisconnectReason_MIGRATION:           "the participant was moved to another node or room",
	livekit.DisconnectReason_SIGNAL_CLOSE:        "the client crashed or lost its network, and did not reconnect",
	livekit.DisconnectReason_ROOM_CLOSED:         "the room was closed",
	livekit.DisconnectReason_USER_UNAVAILABLE:    "the called party did not answer",
	livekit.DisconnectReason_USER_REJECTED:       "the called party declined",
	livekit.DisconnectReason_SIP_TRUNK_FAILURE:   "the SIP trunk failed",
	livekit.DisconnectReason_CONNECTION_TIMEOUT:  "the client crashed or lost its network, and its media timed out",
	livekit.DisconnectReason_MEDIA_FAILURE:       "the media connection failed",
	livekit.DisconnectReason_AGENT_ERROR:         "the agent failed",
}

// reconnectReasons explains why a client says that it has reconnected.
var reconnectReasons = map[string]string{
	livekit.ReconnectReason_RR_SIGNAL_DISCONNECTED.String(): " after losing the signalling connection",
	livekit.ReconnectReason_RR_PUBLISHER_FAILED.String():    " after the publishing connection failed",
	livekit.ReconnectReason_RR_SUBSCRIBER_FAILED.String():   " after the subscribing connection failed",
	livekit.ReconnectReason_RR_SWITCH_CANDIDATE.String():    " to change the network path",
}

// placements explains the values of signal.Placement.
var placements = map[string]string{
	"hint":        "The client asked for this region",
	"cidr":        "region_cidrs lists the client's network",
	"measured":    "Lowest measured RTT from the client's network",
	"exploring":   "To measure whether this region is nearer",
	"entry":       "The client connected to a node in this region",
	"previous":    "The client left a draining or overloaded node in this region",
	"fallback":    "The client could not reach another node's media ports",
	"residency":   "The room is not allowed in the preferred region",
	"unavailable": "The preferred region was full, draining or down",
}

// Explain fills in the texts of a merged session's ending, events and legs.
func Explain(s *sessionspb.Session) {
	s.Ending = ending(s)
	for _, e := range s.Events {
		e.Text = eventText(s, e)
	}
	for _, l := range s.Legs {
		l.PlacementText = cmp.Or(placements[l.Placement], l.Placement)
	}
}

// reasonText returns the clause for the name of a disconnect reason, and any other text as it is.
func reasonText(reason string) string {
	if n, ok := livekit.DisconnectReason_value[reason]; ok {
		return leaveReasons[livekit.DisconnectReason(n)]
	}
	return reason
}

func ending(s *sessionspb.Session) *sessionspb.Ending {
	crash := func(text string) *sessionspb.Ending { return &sessionspb.Ending{Text: text, Crash: true} }
	recorded := func(c connevent.Crash) bool {
		return slices.ContainsFunc(s.Events, func(e *sessionspb.Event) bool { return e.Name == CrashEvent && e.Detail == string(c) })
	}
	switch {
	case s.LeaveReason == "":
		return nil
	case s.LeaveReason == NodeFailure:
		return crash("Node " + s.Node + " crashed or lost power.")
	case s.LeaveReason != livekit.DisconnectReason_STATE_MISMATCH.String():
	case recorded(connevent.Panic):
		return crash("The session crashed on node " + s.Node + ", whose log has the panic. The client was asked to rejoin.")
	case recorded(connevent.ClientGone):
		return crash("The client crashed or was closed without leaving.")
	case len(s.Legs) > 1 && s.Legs[len(s.Legs)-2].LeaveReason == NodeFailure && neverConnected(s):
		return crash("Node " + s.Legs[len(s.Legs)-2].Node + " crashed, and node " + s.Node + " could not continue the session. The client was asked to rejoin.")
	}
	text := reasonText(s.LeaveReason)
	return &sessionspb.Ending{Text: strings.ToUpper(text[:1]) + text[1:] + "."}
}

// neverConnected reports whether the last leg ended before it had a media path.
func neverConnected(s *sessionspb.Session) bool { return s.Legs[len(s.Legs)-1].Transport == "" }

func eventText(s *sessionspb.Session, e *sessionspb.Event) string {
	switch e.Name {
	case "resume":
		return "Reconnected" + reconnectReasons[e.Detail]
	case "takeover":
		if from := legBefore(s, e.TimeMs); from.GetLeaveReason() == NodeFailure {
			return "Continued after node " + from.Node + " crashed"
		}
		return "Continued on another node" + reconnectReasons[e.Detail]
	case "path_changed":
		return "The media path changed from " + e.Detail
	case "media_unreachable":
		return "Media could not reach the node"
	case "media_recovered":
		return "Media reached the node again"
	case CrashEvent:
		if e.Detail == string(connevent.Panic) {
			return "The session crashed on the node"
		}
		return "The client's connection ended without a leave message"
	}
	return strings.TrimSpace(e.Name + " " + e.Detail) // from a node of a later release
}

// legBefore returns the leg that precedes the one that starts at a time, or nil.
func legBefore(s *sessionspb.Session, startMS int64) *sessionspb.Leg {
	if i := slices.IndexFunc(s.Legs, func(l *sessionspb.Leg) bool { return l.StartMs >= startMS }); i > 0 {
		return s.Legs[i-1]
	}
	return nil
}
