package room

import (
	"context"
	"sync/atomic"
	"time"

	"maille/node/room/roster"
	"maille/proto/livekit"
)

// Whether a participant is admitted depends on the participants on all nodes: max_participants applies to the whole
// room, and the same identity may already be present with state that the new session inherits. The first joins on a
// node that has just opened the room therefore wait until the other nodes have reported their participants. This takes
// one round trip, which overlaps with creating the participant's peer connections.

// peerSyncTimeout limits the wait for other nodes to report their participants. A round trip to the farthest region
// takes 0.3 s, or twice that if a packet is lost, and a link that is silent for 1 s is considered down. After the
// timeout, the node decides based on the roster it has.
const peerSyncTimeout = time.Second

// capacity enforces max_participants across the nodes.
type capacity struct {
	room *Room

	decided atomic.Bool // at least one join has been admitted or rejected
}

func (c *capacity) awaitPeers(ctx context.Context, until time.Time) {
	r := c.room
	var silent []string
	synced := func() bool {
		silent = r.exchange.Silent()
		return len(silent) == 0
	}
	if !r.await(ctx, until.Sub(r.env.Now()), synced) && len(silent) > 0 {
		r.log.Info("timed out waiting for other nodes to report their participants", "peers", silent)
	}
}

// awaitInitialSync delays a join until the other nodes have reported their participants. It returns immediately if this
// node has already processed a join.
func (c *capacity) awaitInitialSync(ctx context.Context) {
	if !c.decided.Load() {
		c.awaitFirstReports(ctx)
	}
	c.decided.Store(true)
}

// awaitFirstReports waits for the other nodes' participants if the room has just opened on this node.
func (c *capacity) awaitFirstReports(ctx context.Context) {
	if until := c.room.opened.Load().Add(peerSyncTimeout); c.room.env.Now().Before(until) {
		c.awaitPeers(ctx, until)
	}
}

// countsTowardLimit reports whether a participant counts toward max_participants. Only visible standard and SIP
// participants do.
func countsTowardLimit(info *livekit.ParticipantInfo) bool {
	human := info.Kind == livekit.ParticipantInfo_STANDARD || info.Kind == livekit.ParticipantInfo_SIP
	return human && !info.GetPermission().GetHidden()
}

func (c *capacity) maxParticipants() int {
	return int(c.room.exchange.Record().GetSettings().GetMaxParticipants())
}

// full reports whether max_participants prevents a new participant from joining.
func (c *capacity) full(newcomer *livekit.ParticipantInfo) bool {
	free := c.maxParticipants()
	if free == 0 || !countsTowardLimit(newcomer) {
		return false
	}
	for _, m := range c.room.roster.Members() {
		if countsTowardLimit(m.Info) {
			free--
		}
	}
	for _, p := range c.room.local {
		if !p.present && countsTowardLimit(p.info) {
			free--
		}
	}
	return free <= 0
}

// HasSpace reports whether this node can serve an identity without exceeding roster.LocalLimit.
func (ss *Sessions) HasSpace(identity string) bool {
	full := false
	_ = ss.room.call(func() {
		full = ss.room.local[identity] == nil && len(ss.room.local)+len(ss.room.forwarded) >= roster.LocalLimit
	})
	return !full
}

// Two participants can take the last slot on two nodes at the same time. The nodes detect this when they exchange
// reports, and the participant who joined later is removed. During a partition, each side admits participants up to the
// limit independently, and no one is removed when the partition heals.

// contentionWindow is how long after its announcement a new participant can still lose its slot to one who joined
// earlier. It equals the maximum time for a report to arrive.
const contentionWindow = peerSyncTimeout

// confirmJoin records when a new participant is first announced. If the room has filled up since the participant
// joined, it removes the participant and returns false.
func (c *capacity) confirmJoin(p *Participant) bool {
	if !p.newcomer || !p.announcedAt.IsZero() {
		return true
	}
	p.announcedAt = c.room.env.Now()
	if c.full(p.info) {
		c.removeOverLimit(p)
		return false
	}
	return true
}

// evictLateJoiners removes recently joined local participants whose slots had already been taken on other nodes.
func (c *capacity) evictLateJoiners(changes []roster.Change) {
	r := c.room
	limit, joined := c.maxParticipants(), false
	for _, change := range changes {
		joined = joined || change.Old == nil
	}
	if limit == 0 || !joined {
		return
	}
	for _, p := range r.local {
		if p.announcedAt.IsZero() || r.env.Now().Sub(p.announcedAt) > contentionWindow || !countsTowardLimit(p.info) {
			continue
		}
		earlier, own := 0, p.member()
		for _, m := range r.roster.Members() {
			if m.Info.Identity != p.identity && countsTowardLimit(m.Info) && m.LosesTo(own) {
				earlier++
			}
		}
		if earlier >= limit {
			c.removeOverLimit(p)
		}
	}
}

func (c *capacity) removeOverLimit(p *Participant) {
	c.room.log.Info("removing participant: the room filled up while it was joining", "identity", p.identity,
		"sid", p.info.Sid)
	c.room.remove(p, livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}
