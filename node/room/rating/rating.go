// Package rating rates the connection quality of clients. Each node rates its own clients from the packet counters of
// their connections and reports the result to the other nodes.
package rating

import (
	"maps"
	"slices"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

const (
	// minPackets is the minimum number of packets for a stream's loss to be taken into account.
	minPackets = 20
	// Packet loss ratios at which speech degrades (lossGood) and becomes hard to understand (lossPoor). At lower loss,
	// retransmission recovers the packets at the cost of latency.
	lossGood, lossPoor = 0.02, 0.08
	// Round-trip times at which speakers start to interrupt each other (rttGood, ITU-T G.114) and have to take turns
	// explicitly (rttPoor).
	rttGood, rttPoor      = 300 * time.Millisecond, 600 * time.Millisecond
	scoreBest, scoreWorst = 4.5, 1.0
)

type Counters struct{ packets, lost uint64 }

// Since returns how much the counters have increased since the last call. If they have decreased, the stream is assumed
// to have restarted.
func (c *Counters) Since(packets, lost uint64) (uint64, uint64) {
	old := *c
	*c = Counters{packets, lost}
	if packets < old.packets || lost < old.lost {
		old = Counters{}
	}
	return packets - old.packets, lost - old.lost
}

// Stats summarizes a client's connection over one interval.
type Stats struct {
	packets, lost uint64        // counters of the stream with the highest loss
	RTT           time.Duration // highest round-trip time
	Paused        bool          // video is paused for lack of bandwidth
	Disconnected  bool          // the media transport is down
}

// AddStream adds the counters of a stream. Only the stream with the highest loss is kept.
func (s *Stats) AddStream(packets, lost uint64) {
	if packets+lost < minPackets {
		return
	}
	if s.packets == 0 || lost*(s.packets+s.lost) > s.lost*(packets+lost) {
		s.packets, s.lost = packets, lost
	}
}

// Quality returns the connection quality and a mean opinion score from 1 to 5.
func (s Stats) Quality() (livekit.ConnectionQuality, float32) {
	if s.Disconnected {
		return livekit.ConnectionQuality_LOST, scoreWorst
	}
	loss := 0.0
	if s.packets > 0 {
		loss = float64(s.lost) / float64(s.packets+s.lost)
	}
	worst := max(loss/lossPoor, float64(s.RTT)/float64(rttPoor))
	score := float32(max(scoreWorst, scoreBest-2*worst))
	switch {
	case loss >= lossPoor || s.RTT >= rttPoor:
		return livekit.ConnectionQuality_POOR, score
	case loss >= lossGood || s.RTT >= rttGood || s.Paused:
		return livekit.ConnectionQuality_GOOD, min(score, 4)
	}
	return livekit.ConnectionQuality_EXCELLENT, score
}

// Reports holds the latest report from each node, and the qualities last sent to clients.
type Reports struct {
	nodes map[string]*roompb.Qualities
	sent  map[string]livekit.ConnectionQuality // by participant sid
}

func NewReports() *Reports            { return &Reports{nodes: make(map[string]*roompb.Qualities)} }
func (q *Reports) Forget(node string) { delete(q.nodes, node) }

// Of returns the latest report of a node, or nil.
func (q *Reports) Of(node string) *roompb.Qualities { return q.nodes[node] }

// Update replaces the report of a node. It returns all qualities, and those that changed.
func (q *Reports) Update(node string, s *roompb.Qualities) (all, changed []*livekit.ConnectionQualityInfo) {
	q.nodes[node] = s
	sent := make(map[string]livekit.ConnectionQuality)
	for _, name := range slices.Sorted(maps.Keys(q.nodes)) {
		for _, info := range q.nodes[name].Qualities {
			all = append(all, info)
			if old, known := q.sent[info.ParticipantSid]; !known || old != info.Quality {
				changed = append(changed, info)
			}
			sent[info.ParticipantSid] = info.Quality
		}
	}
	q.sent = sent
	return all, changed
}
