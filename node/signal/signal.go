package signal

import (
	"context"
	"time"

	"maille/node/auth"
	"maille/node/clientaddr"
	"maille/proto/livekit"
)

// Host provides the session for a client. Handler calls it before upgrading the request.
type Host interface {
	// Join finds or creates the session that a client requests. Its error determines the HTTP status: the Status field
	// of an *Error, 401 for a rejected token, 503 for an expired deadline, and 500 otherwise. Clients do not retry
	// after a 401, so temporary failures must be 503.
	Join(ctx context.Context, j *Join) (Session, error)
}

// Validator is a Host that can check a join without creating a session. Handler uses it for
// /rtc/validate. Errors are as in Host.Join.
type Validator interface {
	Validate(ctx context.Context, j *Join) error
}

// Session handles the signalling of one client over one socket.
type Session interface {
	// Run reads requests and writes responses until the session ends. Handler calls it once. ctx is cancelled when the
	// socket is closed. When Run returns, Handler sends the queued responses and closes the socket, with
	// CloseSessionEnded if Run returned nil and CloseInterrupted otherwise. If Run has already closed the socket, the
	// code that it passed is used.
	Run(ctx context.Context, c Conn) error
}

// Conn is a client's signalling connection. Write and Close may be called from any goroutine, but Read from only one.
type Conn interface {
	// Read returns the next request. It answers pings itself (see AskForPing) and skips requests of unknown types. It
	// returns a *Closed error once the client has closed the socket. If ctx is cancelled during a read, the socket is
	// closed.
	Read(ctx context.Context) (*livekit.SignalRequest, error)
	// Write queues a response and never blocks. The caller may modify the message afterwards. If the client's send
	// queue overflows, Write disconnects it and returns ErrSlow; later calls return ErrClosed.
	Write(*livekit.SignalResponse) error
	// Close closes the socket once the queued responses have been sent, without waiting. Only the first call has an
	// effect. Code 1000 is replaced by CloseSessionEnded, because clients ignore a normal closure during a session.
	Close(code int, reason string)
}

// WebSocket close codes. A LiveKit client tries to resume after any of them, unless it has received a LeaveRequest that
// tells it not to.
const (
	CloseGoingAway    = 1001 // the node is shutting down
	CloseBadMessage   = 1007 // a frame was not a valid SignalRequest
	CloseTooBig       = 1009 // a message was longer than MaxMessage, or had too many values
	CloseInternal     = 1011
	CloseSessionEnded = 4000 // the client or the node sent a LeaveRequest
	CloseTooSlow      = 4001 // the client's send queue overflowed
	CloseInterrupted  = 4002 // the session failed; the client may resume
)

// Join is a validated request to join a room or resume a session.
type Join struct {
	// Room, Identity and Name always come from the token.
	Room, Identity, Name string
	// Token is the client's token. If another node serves the room, that node verifies it
	// again.
	Token string
	// Claims holds the token's verified claims, merged with the join request's metadata and attributes if the token
	// allows that.
	Claims *auth.Claims
	// SignedAttributes holds the token's attributes without those of the join request.
	SignedAttributes map[string]string
	// Amend, unless it is nil, changes the state that a returning client inherits from its earlier session. A feature uses
	// it for rights that have changed while the client was away. It runs on the room's loop.
	Amend func(*livekit.ParticipantInfo)
	// Admitted is when a feature let the client in, on this node's clock. It then gets no stored video from before that
	// time. Zero means that it could have joined earlier.
	Admitted time.Time
	// Client is never nil. The browser and OS are taken from the User-Agent header if the client does not send them.
	Client *livekit.ClientInfo

	AutoSubscribe     bool
	AutoSubscribeData bool
	AdaptiveStream    bool
	// DisableICELite is ignored, because with full ICE this node would send connectivity checks to any address that a
	// client supplies.
	DisableICELite bool
	// AllowPause lets the node pause video when bandwidth is low. nil means false, which is LiveKit's default.
	AllowPause *bool

	// Reconnect is a request to resume this identity's session in this room. ParticipantSid is the client's SID in that
	// session.
	Reconnect       bool
	ReconnectReason livekit.ReconnectReason
	ParticipantSid  string

	// SinglePC means that the client uses one peer connection for both directions. Only then
	// can Offer, Tracks and SyncState be set.
	SinglePC  bool
	Offer     *livekit.SessionDescription
	Tracks    []*livekit.AddTrackRequest
	SyncState *livekit.SyncState

	// Region comes from the region parameter of the URL and can be empty.
	Region string
	// RemoteAddr is the IP address that the client claims to have; see clientAddr.
	RemoteAddr string
	// AddrVerified means that RemoteAddr is the TCP peer or was reported by a trusted proxy, and is not itself one.
	AddrVerified bool
	// Placement is empty if the entry node already knew the node of a resuming client.
	Placement Placement
	// Entry is the node that proxies the client's socket, or "" if the client is connected to this node.
	Entry string
	// Route yields the client's address for the audit log. It is set only on the entry node, which logs the join.
	Route clientaddr.Route

	// Arrived is when the request arrived on the entry node, not counting its transit to the media node.
	Arrived time.Time
	// TraceID is used for logging and may be empty.
	TraceID string
	// Reached, if not nil, is called as the client's peer connections complete each setup step; see rtc.Options.
	Reached func(role, step string)

	// Request holds the client's settings as one message. The entry node sends it to the node
	// that serves the room, which passes it to NewJoin.
	Request *livekit.JoinRequest
}
