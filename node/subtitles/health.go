package subtitles

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/node/store"
	"maille/node/subtitles/speechqueue"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
)

// notice tells participants whether and how their room is transcribed.
type notice struct {
	State string `json:"state"`
	Options
	*Abilities    // of this node, so that notices can be compared
	showRecording bool
}

const (
	stateRunning = "running"
	stateSlow    = "slow"
	stateDown    = "down"
	stateStopped = "stopped"
)

var stateNames = map[transcribepb.Health_State]string{
	transcribepb.Health_RUNNING: stateRunning, transcribepb.Health_SLOW: stateSlow, transcribepb.Health_DOWN: stateDown,
}

func (n notice) packet() *livekit.UserPacket {
	payload, _ := json.Marshal(n) // strings and booleans always encode
	return &livekit.UserPacket{Topic: new(livekit.TranscriptionTopic), Payload: payload}
}

// healthKind holds the reports of nodes whose speech server is slow or down, by room SID and node. Listeners on the other
// nodes miss those subtitles too.
var healthKind = store.Kind{Name: "impaired subtitles", Prefix: "transcribe/health/", MaxEntries: 50_000, MaxBytes: 8 << 20, Life: time.Minute}

// healthReport is the state that a session last shared.
type healthReport struct {
	state transcribepb.Health_State
	at    time.Time
}

var errOutsideRegions = errors.New("transcribe.regions lists no server within the room's region limit")

// ownState returns the state of this node's speech server for the room, and its last failure.
func (n *session) ownState() (transcribepb.Health_State, error) {
	if n.recognizer == nil {
		return transcribepb.Health_DOWN, errOutsideRegions
	}
	return n.recognizer.state(&n.queueRoom)
}

// roomState shares this node's state, and returns the worst one of the room's nodes.
func (n *session) roomState() string {
	s := n.service
	worst, err := n.ownState()
	if worst == transcribepb.Health_DOWN && n.report.state != worst {
		s.deps.Log.Warn("subtitles are down", "room", n.room.Name(), "err", err)
	}
	n.share(worst)
	for _, row := range s.health.List(n.room.Sid() + "/") {
		if _, node, _ := strings.Cut(row.ID, "/"); node != s.self && s.deps.Cluster.Health(node).Alive() {
			worst = max(worst, row.Value.State)
		}
	}
	return stateNames[worst]
}

func (n *session) share(state transcribepb.Health_State) {
	if state == n.report.state && (state == transcribepb.Health_RUNNING || time.Since(n.report.at) < healthKind.Life/2) {
		return
	}
	n.report = healthReport{state, time.Now()}
	// If the table is full, only this node's participants are notified.
	_ = n.service.health.Share(n.room.Sid()+"/"+n.service.self, &transcribepb.Health{State: state})
}

func (n *session) withdrawReport() { n.share(transcribepb.Health_RUNNING) }

// problems reports each kind of problem once, with an example, however many rooms have it.
func (s *Service) problems() (out []*adminpb.Problem) {
	report := func(kind, next, format string, a ...any) {
		if !slices.ContainsFunc(out, func(p *adminpb.Problem) bool { return p.Kind == kind }) {
			out = append(out, &adminpb.Problem{Node: s.self, Kind: kind, Text: fmt.Sprintf(format, a...), Next: next})
		}
	}
	for _, n := range s.allSessions() {
		switch state, err := n.ownState(); state {
		case transcribepb.Health_DOWN:
			report("subtitles_down", "maille doctor", "subtitles are down on %s: %v", s.self, err)
		case transcribepb.Health_SLOW:
			report("subtitles_slow", "use a faster model or server, or adjust transcribe.concurrency",
				"subtitles are more than %v late on %s, which uses %s", speechqueue.SlowAge, s.self, n.recognizer.name)
		}
	}
	return out
}

func (s *Service) allSessions() []*session {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.sessions))
}
