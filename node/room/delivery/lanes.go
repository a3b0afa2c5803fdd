package delivery

import "time"

// A node releases the packets of one origin in order, so a chat message would wait for a file that its origin has
// numbered earlier. A node therefore has several origins, and moves a sender to one of its own once it sends in bulk.
// To other nodes, that looks like a sender that has changed nodes.

const (
	// bulkLanes is the number of origins for bulk senders. Further senders share them. Each adds to every Cursor.
	bulkLanes = 8
	lanes     = 1 + bulkLanes
	// A sender is a bulk sender once it exceeds bulkRate, in bytes per second, by bulkBurstSize bytes. Subtitles and
	// chat stay below that.
	bulkRate, bulkBurstSize = 16 << 10, 32 << 10
	// laneShift places the lane in the highest bits of an origin.
	laneShift = 60
)

// Lane identifies one of a node's origins, and its queue in each Outbox. Every sender starts in lane 0.
type Lane uint8

func (l *Log) originOf(lane Lane) uint64 { return l.self ^ uint64(lane)<<laneShift }

// LaneOf returns the lane of an origin, which is 0 for another node's.
func (l *Log) LaneOf(origin uint64) Lane {
	if lane := Lane((origin ^ l.self) >> laneShift); lane < lanes && l.originOf(lane) == origin {
		return lane
	}
	return 0
}

// assignLane returns the lane for a sender's next packet. A sender never returns to lane 0, where its packets would
// make the others wait for its earlier ones.
func (l *Log) assignLane(s *Session, size int, now time.Time) Lane {
	if s.lane == 0 && s.rate.Level(now.UnixNano(), bulkRate)+float64(size) > bulkBurstSize {
		s.lane = 1
		for lane := s.lane; lane < lanes; lane++ {
			if l.laneUsed[lane].Before(l.laneUsed[s.lane]) {
				s.lane = lane
			}
		}
	}
	l.laneUsed[s.lane] = now
	return s.lane
}
