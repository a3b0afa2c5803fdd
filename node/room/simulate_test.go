package room

import (
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/proto/livekit"
)

// A client that switches to TCP may rejoin on any node, so all nodes must know about the switch.
func TestProtocolSwitchIsKnownEverywhere(t *testing.T) {
	l := newTestCluster(t, testEngine(t))
	defer l.close()
	for to, want := range map[livekit.CandidateProtocol]livekit.CandidateProtocol{
		livekit.CandidateProtocol_TCP: livekit.CandidateProtocol_TCP,
		livekit.CandidateProtocol_UDP: livekit.CandidateProtocol_UDP,
		livekit.CandidateProtocol_TLS: livekit.CandidateProtocol_TCP, // these nodes have no TURN/TLS server
		7:                             livekit.CandidateProtocol_UDP,
	} {
		brest := l.rooms["brest"]
		_ = brest.call(func() {
			brest.local["observer-brest"].simulation.start(&livekit.SimulateScenario{
				Scenario: &livekit.SimulateScenario_SwitchCandidateProtocol{SwitchCandidateProtocol: to},
			})
		})
		l.settle()
		for name, r := range l.rooms {
			_ = r.call(func() {
				if got := r.switchedTo("observer-brest"); got != want {
					t.Errorf("switch to %v, node %s: protocol is %v, want %v", to, name, got, want)
				}
			})
		}
	}
}

// A client that switches to TLS receives only TURN/TLS servers, both on join and on resume.
func TestSwitchToTLS(t *testing.T) {
	s := newTestRoom(t)
	d := s.join("ann")
	sidAt(t, d)
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Simulate{Simulate: &livekit.SimulateScenario{
		Scenario: &livekit.SimulateScenario_SwitchCandidateProtocol{SwitchCandidateProtocol: livekit.CandidateProtocol_TLS},
	}}}
	d.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: new(livekit.LeaveRequest)}}
	for s.room.holds("ann") {
		runtime.Gosched()
	}
	join := s.join("ann").await(t, "join", isJoin).GetJoin()
	back := s.resume("ann", join.Participant.Sid).await(t, "reconnect", func(m *livekit.SignalResponse) bool { return m.GetReconnect() != nil }).GetReconnect()
	want := []*livekit.ICEServer{{Urls: []string{"turns:turn.example.org:443"}, Username: "u", Credential: "c"}}
	for what, m := range map[string]interface {
		GetIceServers() []*livekit.ICEServer
		GetClientConfiguration() *livekit.ClientConfiguration
	}{"join": join, "reconnect": back} {
		if diff := cmp.Diff(want, m.GetIceServers(), protocmp.Transform()); diff != "" {
			t.Errorf("%s: %s", what, diff)
		}
		if got := m.GetClientConfiguration().GetForceRelay(); got != livekit.ClientConfigSetting_ENABLED {
			t.Errorf("%s: force_relay %v", what, got)
		}
	}
}
