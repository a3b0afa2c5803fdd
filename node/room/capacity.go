package room

import (
	"context"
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

func (r *Room) awaitPeers(ctx context.Context, until time.Time) {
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
func (r *Room) awaitInitialSync(ctx context.Context) {
	if until := r.opened.Load().Add(peerSyncTimeout); !r.decided.Load() && r.env.Now().Before(until) {
		r.awaitPeers(ctx, until)
	}
	r.decided.Store(true)
}

// countsTowardLimit reports whether a participant counts toward max_participants. Only visible standard and SIP
// participants do.
func countsTowardLimit(info *livekit.ParticipantInfo) bool {
	human := info.Kind == livekit.ParticipantInfo_STANDARD || info.Kind == livekit.ParticipantInfo_SIP
	return human && !info.GetPermission().GetHidden()
}

func (r *Room) maxParticipants() int {
	return int(r.exchange.Record().GetSettings().GetMaxParticipants())
}

// full reports whether max_participants prevents a new participant from joining.
func (r *Room) full(newcomer *livekit.ParticipantInfo) bool {
	free := r.maxParticipants()
	if free == 0 || !countsTowardLimit(newcomer) {
		return false
	}
	for _, m := range r.roster.Members() {
		if countsTowardLimit(m.Info) {
			free--
		}
	}
	for _, p := range r.local {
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
func (r *Room) confirmJoin(p *Participant) bool {
	if !p.newcomer || !p.announcedAt.IsZero() {
		return true
	}
	p.announcedAt = r.env.Now()
	if r.full(p.info) {
		r.removeOverLimit(p)
		return false
	}
	return true
}

// evictLateJoiners removes recently joined local participants whose slots had already been taken on other nodes.
func (r *Room) evictLateJoiners(changes []roster.Change) {
	limit, joined := r.maxParticipants(), false
	for _, c := range changes {
		joined = joined || c.Old == nil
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
			r.removeOverLimit(p)
		}
	}
}

func (r *Room) removeOverLimit(p *Participant) {
	r.log.Info("removing participant: the room filled up while it was joining", "identity", p.identity, "sid", p.info.Sid)
	r.remove(p, livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}
