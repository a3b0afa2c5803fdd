package room

import (
	"maps"
	"slices"
	"strings"
	"time"

	"maille/node/auth"
	"maille/node/room/roster"
	"maille/node/signal"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Clients use LiveKit's SimulateScenario request to make the node simulate failures, in order to test their own error
// handling.

// interruption specifies when to close the client's socket during its next resume.
type interruption uint8

const (
	never interruption = iota
	afterMessages
	beforeMessages
)

// simulation holds the scenarios that a client has asked to simulate.
type simulation struct {
	participant *Participant

	interrupt interruption
	// protocol is UDP unless the client asked to simulate a switch to another protocol.
	protocol  livekit.CandidateProtocol
	loudUntil time.Time // end of a simulated speaker update
}

// interrupted closes the socket of a resuming client once, if the client requested this simulated failure.
func (sim *simulation) interrupted(now interruption) bool {
	if sim.interrupt != now || sim.participant.conn == nil {
		return false
	}
	sim.interrupt = never
	sim.participant.conn.Close(signal.CloseInterrupted, "simulated")
	return true
}

const (
	simulatedLevel = 0.9 // louder than most speakers
	maxSimulated   = time.Minute
)

func (sim *simulation) start(s *livekit.SimulateScenario) {
	p := sim.participant
	r := p.room
	switch v := s.GetScenario().(type) {
	case *livekit.SimulateScenario_DisconnectSignalOnResume:
		sim.interrupt = afterMessages
	case *livekit.SimulateScenario_DisconnectSignalOnResumeNoMessages:
		sim.interrupt = beforeMessages
	case *livekit.SimulateScenario_SpeakerUpdate:
		seconds := min(max(int(v.SpeakerUpdate), 0), int(maxSimulated/time.Second))
		if maySpeak(p.info.Permission) { // an active speaker takes priority over other participants
			sim.loudUntil = r.env.Now().Add(time.Duration(seconds) * time.Second)
		}
	case *livekit.SimulateScenario_SwitchCandidateProtocol:
		r.switchProtocol(p.identity, v.SwitchCandidateProtocol)
		// Notify all nodes, because the client may rejoin on any of them.
		r.exchange.TellAll(&roompb.Order{Identity: p.identity, Protocol: new(int32(v.SwitchCandidateProtocol))})
	case *livekit.SimulateScenario_SubscriberBandwidth:
		p.sub.Limit(uint64(max(v.SubscriberBandwidth, 0)) / 8)
	case *livekit.SimulateScenario_Migration:
		r.Sessions.migrate(p)
	case *livekit.SimulateScenario_ServerLeave:
		r.remove(p, livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_DISCONNECT)
	case *livekit.SimulateScenario_NodeFailure:
		// A failed node would not send a leave message, so close the socket first.
		if p.conn != nil {
			p.conn.Close(signal.CloseInterrupted, "simulated")
		}
		r.remove(p, livekit.DisconnectReason_CLIENT_INITIATED, livekit.LeaveRequest_DISCONNECT)
	case *livekit.SimulateScenario_LeaveRequestFullReconnect:
		r.remove(p, livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
}

// protocolSwitchTimeout is how long a simulated protocol switch stays in effect while waiting for the client to rejoin.
const protocolSwitchTimeout = time.Minute

type protocolSwitch struct {
	to livekit.CandidateProtocol
	at time.Time
}

func (r *Room) switchProtocol(identity string, to livekit.CandidateProtocol) {
	now := r.env.Now()
	maps.DeleteFunc(r.switched, func(_ string, s protocolSwitch) bool { return now.Sub(s.at) > protocolSwitchTimeout })
	delete(r.switched, identity)
	usual := to != livekit.CandidateProtocol_TCP && to != livekit.CandidateProtocol_TLS
	if !usual && len(r.switched) < roster.MaxMembers {
		r.switched[identity] = protocolSwitch{to, now}
	}
}

func (r *Room) switchedTo(identity string) livekit.CandidateProtocol {
	s, ok := r.switched[identity]
	if !ok || r.env.Now().Sub(s.at) > protocolSwitchTimeout {
		return livekit.CandidateProtocol_UDP
	}
	if s.to == livekit.CandidateProtocol_TLS && len(overTLS(r.env.ICEServers(&auth.Claims{}))) == 0 {
		return livekit.CandidateProtocol_TCP // fall back to TCP, since TLS requires a TURN server
	}
	return s.to
}

// overTLS returns the TURN servers that support TLS (turns: URIs, RFC 7065).
func overTLS(all []*livekit.ICEServer) (out []*livekit.ICEServer) {
	for _, s := range all {
		urls := slices.DeleteFunc(slices.Clone(s.Urls), func(u string) bool { return !strings.HasPrefix(u, "turns:") })
		if len(urls) > 0 {
			out = append(out, &livekit.ICEServer{Urls: urls, Username: s.Username, Credential: s.Credential})
		}
	}
	return out
}

func (sim *simulation) iceServers() []*livekit.ICEServer {
	all := sim.participant.room.env.ICEServers(sim.participant.Current())
	if sim.protocol == livekit.CandidateProtocol_TLS {
		return overTLS(all)
	}
	return all
}

func (sim *simulation) configuration() *livekit.ClientConfiguration {
	if sim.protocol == livekit.CandidateProtocol_TLS {
		return &livekit.ClientConfiguration{ForceRelay: livekit.ClientConfigSetting_ENABLED}
	}
	return nil
}
