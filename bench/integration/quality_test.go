package integration

import (
	"sync"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// qualityObserver records the latest connection quality that a client received for each participant.
type qualityObserver struct {
	mu  sync.Mutex // guards all below
	sid map[string]livekit.ConnectionQuality
}

func (j *qualityObserver) onSignal(m *livekit.SignalResponse) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, u := range m.GetConnectionQuality().GetUpdates() {
		j.sid[u.ParticipantSid] = u.Quality
	}
}

func (j *qualityObserver) of(sid string) (livekit.ConnectionQuality, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	q, ok := j.sid[sid]
	return q, ok
}

// Every participant receives the connection quality of all participants on all nodes, even after joining late.
func TestConnectionQualityReachesEveryone(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(31, 20*time.Millisecond, "paris", "lyon")
		observers := map[string]*qualityObserver{}
		clients := map[string]*Client{}
		for _, name := range []string{"paris", "lyon", "late"} {
			j := &qualityObserver{sid: make(map[string]livekit.ConnectionQuality)}
			entry := name
			if name == "late" {
				time.Sleep(20 * time.Second) // join long after the initial quality updates
				entry = "lyon"
			}
			cl := c.JoinWith(entry, "standup", name, client.Options{OnSignal: j.onSignal})
			clients[name], observers[name] = cl, j
			cl.PublishAudio(20)
		}
		for name, cl := range clients {
			for other := range clients {
				sid := cl.Join().Participant.Sid
				if other != name {
					sid = cl.Participants()[other].Sid
				}
				c.waitFor(12*time.Second, "the connection quality of "+other, func() bool { _, ok := observers[name].of(sid); return ok })
				if q, _ := observers[name].of(sid); q != livekit.ConnectionQuality_EXCELLENT {
					t.Errorf("%s is told that %s is connected %v, want EXCELLENT", name, other, q)
				}
			}
		}
	})
}
