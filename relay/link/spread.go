package link

import (
	"time"

	"maille/relay"
)

const (
	// A link uses one lane for every laneRate datagrams per second, up to linkPortLanes. QUIC takes a fifth of the CPU
	// time of a node whose calls all cross one link, so each of four lanes takes about as much as the bundler.
	laneRate      = 5000
	linkPortLanes = 4
	// For every flowRate full-size datagrams per second (190 Mbit/s), it adds a lane with a port of its own, up to
	// maxFlows UDP flows in all. That takes about a fifth of a core, and stays within quic-go's 20,000 packets in
	// flight up to an RTT of a second.
	flowRate = 20_000
	maxFlows = 8
	maxLanes = linkPortLanes + maxFlows - 1
	// A turn ends with a batch once it has minTurnSize datagrams, and otherwise at maxTurnSize. That is less than a
	// lane's queue holds, so the lanes of a saturated link work in parallel.
	minTurnSize, maxTurnSize = 32, 96
	// A stream changes lanes only after a pause of flowletGap plus the difference between the lanes' RTTs, so that its
	// packets stay in order. Audio and video pause for longer than that between frames.
	flowletGap = int64(10 * time.Millisecond)
	// Probes sample the wait for the CPU only five times a second, so the longest wait is a multiple of theirs.
	cpuWaitFactor = 4
	// A link counts as congested for congestionMemory after its rate limit has gone, because cross traffic can make a
	// queue look like a longer path, which lifts the limit until the queue grows again.
	congestionMemory = int64(10 * time.Second)
)

// laneCount is how many lanes a link's traffic calls for.
type laneCount struct {
	shared int // on the link port, where they form one UDP flow; at least 1
	own    int // with a source port of their own
}

// next returns the count for new rates per second: of all datagrams, and of their bytes in full-size datagrams.
func (c laneCount) next(datagrams, fullSize uint64) laneCount {
	return laneCount{
		shared: 1 + steps(datagrams, laneRate, c.shared-1, linkPortLanes-1),
		own:    steps(fullSize, flowRate, c.own, maxFlows-1),
	}
}

// steps returns how many times a rate contains size, up to limit. It gives up a current step only at half of the rate
// that added it.
func steps(rate, size uint64, current, limit int) int {
	return min(max(int(rate/size), min(current, int(2*rate/size))), limit)
}

// includes reports whether the dialer opens the lane with the given index.
func (c laneCount) includes(index int) bool {
	return index < c.shared || index >= linkPortLanes && index-linkPortLanes < c.own
}

// laneSet contains indexes of lanes.
type laneSet struct {
	shared []int // on the link port; starts with lane 0
	own    []int
}

// choose returns which of the open lanes to use. Lanes on the link port replace those that a firewall or a detour keeps
// from having their own port, but not the reverse, because that would add flows.
func (c laneCount) choose(open laneSet) laneSet {
	own := min(c.own, len(open.own))
	return laneSet{open.shared[:min(c.shared+c.own-own, len(open.shared))], open.own[:own]}
}

func (set *laneSet) size() int { return len(set.shared) + len(set.own) }

// turn selects the lane on the link port that takes all streams that can change lanes. Splitting each batch among the
// lanes instead would wake all of their goroutines, which costs 10% more CPU time per packet.
type turn struct{ number, datagrams uint }

func (t *turn) noteSent() {
	t.datagrams++
	t.endAt(maxTurnSize)
}

func (t *turn) endBatch() { t.endAt(minTurnSize) }

func (t *turn) endAt(datagrams uint) {
	if t.datagrams >= datagrams {
		*t = turn{number: t.number + 1}
	}
}

// laneFor returns the index of the lane that a stream should use. A video stream stays with one UDP flow, because flows
// may take different paths. Audio stays with the link port, which is the only one that survives a detour.
func (set *laneSet) laneFor(kind relay.Kind, handle uint16, t turn) int {
	// Fibonacci hashing, because consecutive handles tend to alternate between audio and video.
	if slot := int(handle*40503) * set.size() >> 16; kind == relay.Video && slot < len(set.own) {
		return set.own[slot]
	}
	return set.shared[t.number%uint(len(set.shared))]
}

// spread chooses the lanes for media. It runs once per probe interval.
func (ls *lanes) spread(now int64) {
	open := laneSet{shared: []int{0}}
	for i := 1; i < ls.limit; i++ {
		switch l := ls.usable(i); {
		case l == nil:
		case l.port == ownPort:
			open.own = append(open.own, i)
		default:
			open.shared = append(open.shared, i)
		}
	}
	if ls.s.sent.RateCap() > 0 {
		ls.congestedUntil = now + congestionMemory
	}
	count := ls.needed
	// On a congested path, each lane would add its own burst, or its own share if QUIC's congestion control applies.
	if now < ls.congestedUntil || !ls.primary().conn.WindowOpen() {
		count.shared = 1
	}
	ls.inUse.Store(new(count.choose(open)))
}

// count returns the number of connections over which media is spread.
func (ls *lanes) count() int { return ls.inUse.Load().size() }

// route returns the lane for a stream's next packet. It is called only by the bundler.
func (ls *lanes) route(o *outStream, now int64) *lane {
	if pause := now - o.sentAt; pause > flowletGap {
		inUse := ls.inUse.Load()
		wanted := inUse.laneFor(o.track.Kind(), o.handle, ls.turn)
		if wanted != o.lane && pause > flowletGap+ls.cpuWait(inUse)+skew(ls.get(o.lane), ls.get(wanted)) {
			o.lane = wanted
		}
	}
	return ls.get(o.lane)
}

// cpuWait estimates for how many nanoseconds a lane's goroutines may wait for the CPU on either node. On overloaded
// nodes, that keeps streams on their lanes. It does not apply to the one move that ends the turns.
func (ls *lanes) cpuWait(inUse *laneSet) int64 {
	if len(inUse.shared) == 1 {
		return 0
	}
	return cpuWaitFactor * max(ls.s.liveness.slowestResponse.Load()-int64(ls.s.RTT()), 0)
}

// skew returns by how many nanoseconds the path of one lane is slower than that of another, or 0.
func skew(from, to *lane) int64 {
	if from.port != ownPort && to.port != ownPort {
		return 0
	}
	return int64(max(from.conn.QUIC().ConnectionStats().SmoothedRTT-to.conn.QUIC().ConnectionStats().SmoothedRTT, 0))
}
