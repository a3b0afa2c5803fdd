package rooms

import (
	"context"
	"time"

	"maille/mesh/view"
	"maille/node/room"
)

const (
	// gossipDelay is how long gossip takes to announce a drain to the other nodes. After that, they stop sending
	// clients to this node.
	gossipDelay = 500 * time.Millisecond
	// MoveRoom moves up to moveBatchSize clients every moveInterval. A join costs about 5 ms of CPU time, so this uses a
	// tenth of a core.
	moveInterval  = 250 * time.Millisecond
	moveBatchSize = 5
	// batchTimeout is how long a drain waits for one batch before it starts the next. Joins are slow on a busy machine,
	// and more concurrent joins would disrupt everyone's media.
	batchTimeout = 750 * time.Millisecond
	// slowBatchTimeout replaces batchTimeout while the drain has time to spare. livekit-client waits for up to 500 ms
	// before it resumes, and a resume takes about five round trips, so a healthy client can exceed batchTimeout.
	slowBatchTimeout = 2 * time.Second
	// settleDelay is how long the media of a client that has moved takes to return: a DTLS handshake and a keyframe. If the
	// next client moved meanwhile, the two would lose each other for twice as long.
	settleDelay = 500 * time.Millisecond
	// lastBatchTimeout is how long a drain waits for the last clients to move. It equals the time that a client has to
	// resume.
	lastBatchTimeout = 10 * time.Second
)

// Drain implements feature.Drainer. Clients resume on other nodes, a few at a time, and keep their sessions and peer
// connections. Drain returns early if no other node can accept them.
func (s *Service) Drain(ctx context.Context, limit time.Duration) {
	defer s.handOver(ctx)
	if s.Clients() == 0 {
		return
	}
	// Record the drain first, or placement would assign the clients to this node again.
	if err := s.mesh.RecordState(ctx, view.Draining); err != nil {
		s.log.Warn("the drain is not committed; other nodes know of it only through gossip", "err", err)
	}
	initial, asked := s.Clients(), 0
	s.log.Info("draining", "participants", initial)
	pause, lastAsked, batch := gossipDelay, time.Now(), batchSize(initial, limit)
	round := lastAsked.UnixNano()
	// Waiting for slow clients and for media may take a quarter of the time, and none of what the batches need.
	spare := min(limit/4, limit-gossipDelay-time.Duration((initial+batch-1)/batch)*batchTimeout)
	settled := true
	for s.Clients() > 0 && s.mesh.OthersServing() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause = moveInterval
		switch moving, waited := asked > initial-s.Clients(), time.Since(lastAsked); {
		case moving && waited < batchTimeout:
			continue
		case moving && waited < slowBatchTimeout && spare >= moveInterval:
			spare -= moveInterval
			continue
		case !moving && !settled && spare >= settleDelay:
			pause, spare, settled = settleDelay, spare-settleDelay, true
			continue
		}
		n := 0
		for _, r := range s.All() {
			n += r.Sessions.MoveSome(batch-n, round)
		}
		asked += n
		if n > 0 {
			lastAsked, settled = time.Now(), false
		} else if time.Since(lastAsked) > lastBatchTimeout {
			break
		}
	}
	s.log.Info("drained", "participants", s.Clients())
}

// Undrain implements feature.Drainer. Placement decides where new clients go, so there is nothing to undo.
func (s *Service) Undrain() {}

// batchSize returns how many clients to move at a time. Smaller batches are better, because two clients that subscribe
// to each other lose media during both of their moves. However, all clients must move within limit, even if each batch
// takes batchTimeout.
func batchSize(clients int, limit time.Duration) int {
	batches := max(int((limit-gossipDelay)/batchTimeout), 1)
	return max((clients+batches-1)/batches, 1)
}

// Clients returns the number of participants on this node.
func (s *Service) Clients() (n int) {
	for _, r := range s.All() {
		n += int(r.Report().Participants)
	}
	return n
}

// MoveRoom moves a room's clients from this node to other nodes, in the background.
func (s *Service) MoveRoom(r *room.Room) {
	round := time.Now().UnixNano()
	s.spawn(r, func() {}, func() {
		for r.Sessions.MoveSome(moveBatchSize, round) > 0 {
			select {
			case <-s.ctx.Done():
				return
			case <-time.After(moveInterval):
			}
		}
	})
}
