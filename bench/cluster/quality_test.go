package cluster

import (
	"sync"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// judged records the last connection quality that a client got for each participant.
type judged struct {
	mu  sync.Mutex // guards all below
	sid map[string]livekit.ConnectionQuality
}

func (j *judged) see(m *livekit.SignalResponse) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, u := range m.GetConnectionQuality().GetUpdates() {
		j.sid[u.ParticipantSid] = u.Quality
	}
}

func (j *judged) of(sid string) (livekit.ConnectionQuality, bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	q, ok := j.sid[sid]
	return q, ok
}

// Everybody gets the connection quality of everybody, on all nodes, also after a late join.
func TestConnectionQualityReachesEveryone(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(31, 20*time.Millisecond, "paris", "lyon")
		told := map[string]*judged{}
		people := map[string]*Client{}
		for _, name := range []string{"paris", "lyon", "late"} {
			j := &judged{sid: make(map[string]livekit.ConnectionQuality)}
			entry := name
			if name == "late" {
				time.Sleep(20 * time.Second) // all was said long ago
				entry = "lyon"
			}
			cl := c.JoinWith(entry, "standup", name, client.Options{OnSignal: j.see})
			people[name], told[name] = cl, j
			cl.PublishAudio(20)
		}
		for name, cl := range people {
			for other := range people {
				sid := cl.Join().Participant.Sid
				if other != name {
					sid = cl.Participants()[other].Sid
				}
				c.within(12*time.Second, "news of how "+other+" is connected", func() bool { _, ok := told[name].of(sid); return ok })
				if q, _ := told[name].of(sid); q != livekit.ConnectionQuality_EXCELLENT {
					t.Errorf("%s is told that %s is connected %v, want EXCELLENT", name, other, q)
				}
			}
		}
	})
}
