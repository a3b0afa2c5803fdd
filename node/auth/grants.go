package auth

import (
	"strings"

	"maille/proto/livekit"
)

// Grants is the "video" claim. A nil pointer means that the grant is absent. Some absent grants default to true, so
// read them through the Get methods.
type Grants struct {
	RoomCreate            bool     `json:"roomCreate,omitempty"`
	RoomList              bool     `json:"roomList,omitempty"`
	RoomRecord            bool     `json:"roomRecord,omitempty"`
	RoomAdmin             bool     `json:"roomAdmin,omitempty"`
	RoomJoin              bool     `json:"roomJoin,omitempty"`
	Room                  string   `json:"room,omitempty"`
	CanPublish            *bool    `json:"canPublish,omitempty"`
	CanSubscribe          *bool    `json:"canSubscribe,omitempty"`
	CanPublishData        *bool    `json:"canPublishData,omitempty"`
	CanPublishSources     []string `json:"canPublishSources,omitempty"`
	CanUpdateOwnMetadata  *bool    `json:"canUpdateOwnMetadata,omitempty"`
	IngressAdmin          bool     `json:"ingressAdmin,omitempty"`
	Hidden                bool     `json:"hidden,omitempty"`
	Recorder              bool     `json:"recorder,omitempty"`
	Agent                 bool     `json:"agent,omitempty"`
	CanSubscribeMetrics   *bool    `json:"canSubscribeMetrics,omitempty"`
	CanManageAgentSession *bool    `json:"canManageAgentSession,omitempty"`
	DestinationRoom       string   `json:"destinationRoom,omitempty"`

	// SIPAdmin and SIPCall are from the claim "sip".
	SIPAdmin bool `json:"-"`
	SIPCall  bool `json:"-"`
}

// sipGrants is the "sip" claim.
type sipGrants struct {
	Admin bool `json:"admin,omitempty"`
	Call  bool `json:"call,omitempty"`
}

func or(b *bool, absent bool) bool {
	if b == nil {
		return absent
	}
	return *b
}

// GetCanPublish reports whether the participant may publish tracks. The default is true.
func (g *Grants) GetCanPublish() bool { return or(g.CanPublish, true) }

// GetCanSubscribe reports whether the participant may receive tracks. The default is true.
func (g *Grants) GetCanSubscribe() bool { return or(g.CanSubscribe, true) }

// GetCanPublishData reports whether the participant may send data. The default is the value of
// GetCanPublish.
func (g *Grants) GetCanPublishData() bool { return or(g.CanPublishData, g.GetCanPublish()) }

// GetCanUpdateOwnMetadata reports whether the participant may change its own name, metadata
// and attributes. The default is false.
func (g *Grants) GetCanUpdateOwnMetadata() bool { return or(g.CanUpdateOwnMetadata, false) }

func (g *Grants) Permission() *livekit.ParticipantPermission {
	sources := g.Sources()
	p := &livekit.ParticipantPermission{
		CanSubscribe:          g.GetCanSubscribe(),
		CanPublish:            g.GetCanPublish() && (len(sources) > 0 || len(g.CanPublishSources) == 0),
		CanPublishData:        g.GetCanPublishData(),
		CanPublishSources:     sources,
		Hidden:                g.Hidden,
		Recorder:              g.Recorder, //nolint:staticcheck // deprecated, but clients read it
		Agent:                 g.Agent,    //nolint:staticcheck // deprecated, but clients read it
		CanUpdateMetadata:     g.GetCanUpdateOwnMetadata(),
		CanSubscribeMetrics:   or(g.CanSubscribeMetrics, false),
		CanManageAgentSession: or(g.CanManageAgentSession, false),
	}
	return p
}

// Sources returns CanPublishSources as protobuf values. It omits a name that it does not know, because the value UNKNOWN
// allows both audio and video. An empty result therefore does not mean that every source is allowed.
func (g *Grants) Sources() []livekit.TrackSource {
	var out []livekit.TrackSource
	for _, s := range g.CanPublishSources {
		if v, known := livekit.TrackSource_value[strings.ToUpper(s)]; known {
			out = append(out, livekit.TrackSource(v))
		}
	}
	return out
}

// WithinRoom returns the grants that concern only the room that g names. A node renews a participant's token for as long
// as the meeting lasts, which must not extend any rights over other rooms or the cluster.
func (g *Grants) WithinRoom() *Grants {
	out := g.MovedTo(g.Room)
	out.RoomAdmin, out.CanManageAgentSession = g.RoomAdmin, g.CanManageAgentSession
	return out
}

// MovedTo returns the grants of a participant who is moved to another room. They include no administrative rights,
// because the application granted those for the original room.
func (g *Grants) MovedTo(room string) *Grants {
	return &Grants{
		RoomJoin: g.RoomJoin, Room: room, Hidden: g.Hidden, Recorder: g.Recorder,
		CanPublish: g.CanPublish, CanSubscribe: g.CanSubscribe, CanPublishData: g.CanPublishData, CanPublishSources: g.CanPublishSources,
		CanUpdateOwnMetadata: g.CanUpdateOwnMetadata, CanSubscribeMetrics: g.CanSubscribeMetrics,
	}
}

// SetPermission sets the grants from p. A node calls it when a participant's permissions change, before signing a new
// token for the client.
func (g *Grants) SetPermission(p *livekit.ParticipantPermission) {
	g.CanSubscribe = new(p.CanSubscribe)
	g.CanPublish = new(p.CanPublish)
	g.CanPublishData = new(p.CanPublishData)
	g.CanUpdateOwnMetadata = new(p.CanUpdateMetadata)
	g.CanSubscribeMetrics = new(p.CanSubscribeMetrics)
	g.CanManageAgentSession = new(p.CanManageAgentSession)
	g.Hidden = p.Hidden
	g.CanPublishSources = nil
	for _, s := range p.CanPublishSources {
		g.CanPublishSources = append(g.CanPublishSources, strings.ToLower(s.String()))
	}
}
