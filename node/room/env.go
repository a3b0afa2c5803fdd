package room

import (
	"time"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/limits/overload"
	"maille/node/limits/sizelimit"
	"maille/node/quality/connevent"
	"maille/node/room/data"
	"maille/node/room/events"
	"maille/node/room/media"
	"maille/node/rtc"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay/fault"
)

// Env is everything that a room uses of its node. Package rooms implements it. Most calls come from the room's loop, so
// no method may wait for that room.
type Env interface {
	media.Node
	data.Node

	Engine() *rtc.Engine
	Version() string
	// Events returns the node's event log.
	Events() *events.Log
	// Observe publishes an event about a client's connection. It must not block.
	Observe(connevent.Event)
	Overload() *overload.Gate
	// CPU returns the node's CPU utilisation, from 0 to 1.
	CPU() float64
	// Faults recovers the room's panics.
	Faults() *fault.Monitor

	// RemoteUnmute, Limits and Audio read the node's current configuration.
	RemoteUnmute() bool
	Limits() sizelimit.Set
	Audio() config.Audio
	// NodeAttribute reports whether the maille.node attribute should be set on participants.
	NodeAttribute() bool

	// Allows reports whether the tokens of an API key can join a room.
	Allows(key, room string) bool

	// Token signs a new token for a participant (LiveKit's refresh_token).
	Token(c *auth.Claims) string
	// Verify returns the claims of a result of Token, from any node.
	Verify(token string) (*auth.Claims, error)
	// RevokeTokens revokes the tokens with these claims on all nodes.
	RevokeTokens(c *auth.Claims, before time.Time)
	TokenRevoked(c *auth.Claims) bool
	// LimitPermission stores a limit on all nodes. Unless it withdraws a permission, it only replaces an earlier one.
	LimitPermission(limit *roompb.PermissionLimit, withdraws bool)
	// PermissionLimits returns the limits on a token, whose session has this origin.
	PermissionLimits(c *auth.Claims, origin string) []*roompb.PermissionLimit
	// ICEServers returns the STUN and TURN servers for a client with the given claims.
	ICEServers(c *auth.Claims) []*livekit.ICEServer

	// Idle is called by a standby that is no longer needed.
	Idle(r *Room)
	// Visited is called when a room gets its first participant on this node. epoch is 0 for a provisional room.
	Visited(epoch uint64)
	// Crashed is called by a room that is closing because of a panic.
	Crashed(r *Room)
	// Forward opens the room named to, and forwards a participant into it. It calls failed if repeated attempts fail.
	Forward(from *Room, identity, to string, failed func())

	// Isolated reports whether the cluster has other nodes, and none of them is responsive.
	Isolated() bool
	// OthersServing reports whether another node accepts clients.
	OthersServing() bool
	// LinkRTT returns 0 if there is no link to the node.
	LinkRTT(node string) time.Duration
	// LinkFailedWithin reports whether the link to a node has recently lost its route, even if it works again.
	LinkFailedWithin(node string, d time.Duration) bool
	// Admit and AgreedNow are the methods of cluster.Cluster.
	Admit(node string, regions []string) bool
	AgreedNow() time.Time

	// Left saves the participant state that is needed to rejoin but does not fit in the token.
	Left(room string, p *livekit.ParticipantInfo)
	// ShareChanges sends an excerpt of a session's record to all nodes. SharedChanges returns those of all its owners.
	ShareChanges(room string, t *roompb.Tombstone)
	SharedChanges(room, identity, origin string) []*roompb.Tombstone
}

// Upstream is the result of Env.Pull.
type Upstream = media.Upstream
