package streaming

import (
	"maille/node/meet/recordings"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
)

// State is how far a stream is. The values appear in the API.
type State string

const (
	Off        State = "off"
	Connecting State = "connecting"
	Live       State = "live"
	// Retrying means that the server is unreachable, or refuses the key.
	Retrying State = "retrying"
	// Failed means that the hosts' last stream has ended without being stopped.
	Failed State = "failed"
)

// View is what hosts and co-hosts know about the main room's stream.
type View struct {
	// Servers are those that the caller can stream to.
	Servers []string `json:"servers,omitempty"`
	State   State    `json:"state"`
	// ID tells one stream from the next.
	ID string `json:"id,omitempty"`
	// Closed is true if a live output runs during a closed session. Paused is then true too, unless a host lets it continue.
	Closed bool `json:"closed,omitempty"`
	Paused bool `json:"paused,omitempty"`
}

// Describe takes the egresses of the main room. It also reports an application's stream while that runs, and any live
// output that a closed session concerns.
func (s *Service) Describe(c *webapi.Call, list []*livekit.EgressInfo) View {
	v := View{State: Off}
	if c.Role() == rights.Host {
		v.Servers = s.opts.Servers
	}
	if session := s.sessionOf(c.Controls); session.Closed && c.Role().Moderates() && len(s.liveIn(c.Meeting.Id)) > 0 {
		v.Closed, v.Paused = true, session.Paused
	}
	var last *livekit.EgressInfo
	for _, info := range list {
		switch {
		case recordings.IsStreaming(info):
			v.ID, v.State = info.EgressId, stateOf(info)
			return v
		case s.IsOwn(info) && recordings.StartOf(info) >= recordings.StartOf(last):
			last = info
		}
	}
	if last != nil && !recordings.WasStopped(last) {
		v.ID, v.State = last.EgressId, Failed
	}
	return v
}

func stateOf(running *livekit.EgressInfo) State {
	for _, stream := range running.StreamResults {
		switch {
		case stream.Error != "":
			return Retrying
		case stream.StartedAt != 0:
			return Live
		}
	}
	return Connecting
}
