// Package connevent defines the events through which features follow the connections of a node's clients, including WHIP
// and WHEP clients. Subscribe with feature.Events.SubscribeConnections.
package connevent

import (
	"time"

	"maille/node/rtc"
	"maille/node/signal"
	sessionspb "maille/proto/sessions"
)

// Kind says what has happened. On its media node, a session starts with Joined and finishes with Ended.
type Kind uint8

const (
	// Joined means that a room has admitted the client or, if Join.Reconnect is set, taken it over from another node.
	Joined Kind = iota
	// Connected means that ICE and DTLS have completed for the first time on this node.
	Connected
	// Resumed means that the client has opened a new signalling connection to the same session.
	Resumed
	// Sampled occurs every five seconds after Connected, and for the remainder before Ended.
	Sampled
	// Ended means that the session is over on this node. Event.Connected tells whether it ever had media.
	Ended
	// Refused occurs on the entry node when a join with an authentic token fails. It sets only At, Join, Regions and
	// Reason.
	Refused
	// Unreachable means that the client has tried for a few seconds to connect its media, or to restart ICE, or
	// that its media has stopped while its signalling works.
	Unreachable
	// Recovered follows Unreachable if the media connects after all.
	Recovered
)

// Event carries the whole state of a connection, so that subscribers need not keep any. They must not modify what it
// points to.
type Event struct {
	Kind Kind
	// Started is when the session started on this node.
	At, Started time.Time
	// Join is the request that started the session on this node. The pointer identifies that stay.
	Join         *signal.Join
	Sid, RoomSid string
	// Regions lists the regions that the room is restricted to, if any.
	Regions []string
	// Negotiated is true once SDP has been exchanged, and Connected once media has connected.
	Negotiated, Connected bool
	// Stalled is true from Unreachable until Recovered: the client has tried for long enough to blame its network.
	Stalled bool
	Path    rtc.Path
	Steps   Steps
	// KeyExchange is the weaker result of the client's DTLS handshakes.
	KeyExchange rtc.KeyExchange
	// Sample is set for Sampled, and includes its quality and cause.
	Sample *sessionspb.Sample
	// Reason is the name of a DisconnectReason for Ended, that of a ReconnectReason for Resumed, and what the client was
	// sent for Refused.
	Reason string
	// Crash is set for Ended, if a crash has ended the session.
	Crash Crash
}

// The outcomes of a join. They are the values of a metric label, and must not change.
const (
	JoinConnected = "connected"
	JoinFailed    = "failed"
	JoinAbandoned = "abandoned"
)

// JoinOutcome returns "" unless the event concludes an admitted join. A takeover from another node is not a join.
func (e Event) JoinOutcome() string {
	switch {
	case e.Join.Reconnect:
		return ""
	case e.Kind == Connected:
		return JoinConnected
	case e.Kind != Ended || e.Connected:
		return ""
	case e.Stalled:
		return JoinFailed
	}
	return JoinAbandoned
}

// Crash says what has crashed. LiveKit's protocol has no reason for that, and calls it STATE_MISMATCH. The values are
// stored, and must not change.
type Crash string

const (
	// Panic is a panic of the session or its room on this node.
	Panic Crash = "node"
	// ClientGone means that the client has closed its peer connection without a leave message.
	ClientGone Crash = "client"
)

// Steps holds the time at which each step of a join completed, or the zero Time. The first starts at Join.Arrived.
type Steps struct {
	Placed   time.Time // the request reached the room on the media node
	Admitted time.Time
	ICE      time.Time
	DTLS     time.Time
	// FirstReceived and FirstSent refer to RTP packets, from the node's point of view.
	FirstReceived, FirstSent time.Time
}
