package auth

import (
	"encoding/json"
	"maps"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"maille/proto/livekit"
)

// Claims holds the claims of a verified token. The struct tags are the claim names.
type Claims struct {
	// Key is the API key that issued the token.
	Key string `json:"iss,omitempty"`
	// ID is the token's ID. It is often empty.
	ID string `json:"jti,omitempty"`
	// Identity is unique in the room. Name is shown to the other participants.
	Identity string `json:"sub,omitempty"`
	Name     string `json:"name,omitempty"`
	// Kind is standard (or empty), ingress, egress, sip, agent, connector or bridge.
	Kind        string            `json:"kind,omitempty"`
	KindDetails []string          `json:"kindDetails,omitempty"`
	Metadata    string            `json:"metadata,omitempty"`
	Attributes  map[string]string `json:"attributes,omitempty"`
	// Video is nil when the token has no video claim.
	Video *Grants `json:"video,omitempty"`
	// RoomConfig is a livekit.RoomConfiguration in protojson. It applies if this join creates the room.
	RoomConfig json.RawMessage `json:"roomConfig,omitempty"`
	RoomPreset string          `json:"roomPreset,omitempty"`
	// SHA256 is the hash of a webhook body, in standard base64.
	SHA256 string `json:"sha256,omitempty"`
	// Session is set in tokens that a node sends as refresh_token, and nil in the token that a
	// client first joins with.
	Session *Session `json:"mailleSession,omitempty"`
	// Job is set in the token that an agent receives with its job, and in tokens refreshed from it.
	Job *Job `json:"mailleJob,omitempty"`
	// User is the ID of a signed-in user of the meeting service. Unlike an attribute, other participants cannot read it.
	User string `json:"mailleUser,omitempty"`
	// Label is the session's usage label (see package label). Nodes set it on a join, and keep it in refreshed tokens.
	Label string `json:"mailleLabel,omitempty"`
	// Moved is true in the token with which MoveParticipant sends a participant to another room.
	Moved bool `json:"mailleMoved,omitempty"`
	// Muted identifies the tracks of a moved participant that were muted remotely, if the client may have missed that.
	Muted []string `json:"mailleMuted,omitempty"`
	// Staying is true if the token's API key was revoked after the participant joined. Such a token is valid only for
	// the meeting identified by Session.
	Staying bool `json:"-"`
	// NotBefore and Issued may be zero. Expires is never zero in a verified token.
	NotBefore time.Time `json:"-"`
	Issued    time.Time `json:"-"`
	Expires   time.Time `json:"-"`
}

// Session describes a participant's session. If the participant's node fails, the client resumes on another node, which
// reads the session's SIDs from the signed token.
type Session struct {
	// Room is the room's SID, and Sid is the participant's.
	Room string `json:"room"`
	Sid  string `json:"sid"`
	// Version is the version of the ParticipantInfo when the token was signed.
	Version uint32 `json:"version"`
	// Joined is when the participant joined, in Unix milliseconds.
	Joined int64 `json:"joined"`
	// Fence, Origin and History are from the session's record: see roompb.Member.JoinedNs and changelog.ForToken.
	// Fence is encoded as a string, because it does not fit in a float64.
	Fence   int64  `json:"fence,omitempty,string"`
	Origin  string `json:"origin,omitempty"`
	History []byte `json:"history,omitempty"`
	// Tracks lists the SIDs of the participant's published tracks.
	Tracks []string `json:"tracks,omitempty"`
	// MutedTracks lists those that are muted. It is nil if that is unknown, as in the tokens of v1.4.0 and earlier.
	MutedTracks []string `json:"mutedTracks,omitzero"`
	// Codecs describes how the client encodes its tracks, because the client does not resend this when it resumes. It
	// is a protobuf-encoded livekit.ParticipantInfo that contains only the SID and codecs of each track.
	Codecs []byte `json:"codecs,omitempty"`
	// DataTracks lists the SIDs of the participant's data tracks.
	DataTracks []string `json:"dataTracks,omitempty"`
	// DataChoices holds its data track subscriptions (see data.Client.Choices).
	DataChoices map[string]int64 `json:"dataChoices,omitzero"`
	// VideoLimits holds the quality that it has requested for the videos that it receives, by track SID.
	VideoLimits map[string]VideoLimit `json:"videoLimits,omitempty"`
	// Layout describes the node's latest offer (see rtc.Peer.Layout), for clients that may need an offer from their next
	// node before they send their state.
	Layout string `json:"layout,omitempty"`
	// Listed identifies the other sessions that the client knows, in a small room (see clientview.Listing).
	Listed []string `json:"listed,omitempty"`
	// Omitted is true if the metadata or attributes were left out of the token because they are too long.
	Omitted bool `json:"omitted,omitempty"`
	// Regions lists the regions that the room is restricted to. They also apply if this token reopens the room.
	Regions []string `json:"regions,omitempty"`
	// Agent is the participant's agent permission. Grants.Agent would also allow the holder to register a worker.
	Agent bool `json:"agent,omitempty"`
}

// VideoLimit is the quality, width, height and fps of an UpdateTrackSettings. An array keeps the token short.
type VideoLimit [4]uint32

// Job identifies the job run for which an agent joins a room, as stored by package agent.
type Job struct {
	Key string `json:"key"` // starts with the room's SID
	Run uint32 `json:"run"`
}

// Clone returns a copy whose Attributes and Video can be modified without affecting c.
func (c *Claims) Clone() *Claims {
	d := *c
	d.Attributes = maps.Clone(c.Attributes)
	if c.Video != nil {
		d.Video = new(*c.Video)
	}
	return &d
}

// ParticipantKind returns Kind as its protobuf value. An unknown kind becomes STANDARD.
func (c *Claims) ParticipantKind() livekit.ParticipantInfo_Kind {
	return livekit.ParticipantInfo_Kind(livekit.ParticipantInfo_Kind_value[strings.ToUpper(c.Kind)])
}

// ParticipantKindDetails returns KindDetails as protobuf values, skipping unknown ones.
func (c *Claims) ParticipantKindDetails() []livekit.ParticipantInfo_KindDetail {
	var out []livekit.ParticipantInfo_KindDetail
	for _, d := range c.KindDetails {
		if v, ok := livekit.ParticipantInfo_KindDetail_value[strings.ToUpper(d)]; ok {
			out = append(out, livekit.ParticipantInfo_KindDetail(v))
		}
	}
	return out
}

// RoomConfiguration decodes RoomConfig. It returns nil if the token has none, and never fails for claims from Verify.
func (c *Claims) RoomConfiguration() (*livekit.RoomConfiguration, error) {
	if len(c.RoomConfig) == 0 || string(c.RoomConfig) == "null" {
		return nil, nil
	}
	m := &livekit.RoomConfiguration{}
	o := protojson.UnmarshalOptions{DiscardUnknown: true}
	if err := o.Unmarshal(c.RoomConfig, m); err != nil {
		return nil, &Error{Kind: Malformed, Detail: "claim roomConfig is not a RoomConfiguration", Err: err}
	}
	if err := CheckRegions(m); err != nil {
		return nil, &Error{Kind: Malformed, Detail: "in claim roomConfig, " + err.Error()}
	}
	return m, nil
}

// Returning reports whether the holder was in a meeting moments ago, because a node has recently issued the token.
func (c *Claims) Returning(now time.Time) bool {
	return (c.Session != nil || c.Moved) && now.Sub(c.NotBefore) <= minRefreshTTL
}

// Permission returns the permissions of the participant who joins with these claims. Video must not be nil.
func (c *Claims) Permission() *livekit.ParticipantPermission {
	p := c.Video.Permission()
	if c.Session != nil && c.Session.Agent {
		p.Agent = true //nolint:staticcheck // deprecated, but clients read it
	}
	return p
}

func (c *Claims) RequireJoin() error {
	if c.Video == nil {
		return &Error{Kind: NoGrant, Detail: "it has no video claim"}
	}
	if !c.Video.RoomJoin {
		return &Error{Kind: NoGrant, Detail: "it lacks the grant video.roomJoin"}
	}
	return nil
}
