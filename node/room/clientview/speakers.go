package clientview

import (
	"cmp"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Speakers holds the latest speaker report from each node. A node sends a report on every tick while one of its
// participants is speaking.
type Speakers struct {
	stale time.Duration
	nodes map[string]report
}

type report struct {
	levels []*livekit.SpeakerInfo
	at     time.Time
}

// NewSpeakers returns an empty Speakers that ignores reports older than stale.
func NewSpeakers(stale time.Duration) *Speakers {
	return &Speakers{stale: stale, nodes: make(map[string]report)}
}

func (u *Speakers) Update(node string, l *roompb.Levels, at time.Time) {
	u.nodes[node] = report{l.Levels, at}
}

func (u *Speakers) Forget(node string) { delete(u.nodes, node) }

func (u *Speakers) Now(at time.Time) map[string]*livekit.SpeakerInfo {
	now := make(map[string]*livekit.SpeakerInfo)
	for _, r := range u.nodes {
		if at.Sub(r.at) >= u.stale {
			continue
		}
		for _, l := range r.levels {
			if l.Active {
				now[l.Sid] = l
			}
		}
	}
	return now
}

// louder orders speakers from loud to quiet, then by sid.
func louder(a, b *livekit.SpeakerInfo) int {
	return cmp.Or(cmp.Compare(b.Level, a.Level), cmp.Compare(a.Sid, b.Sid))
}
