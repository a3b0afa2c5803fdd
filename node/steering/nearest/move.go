package nearest

import (
	"net/netip"
	"slices"
	"time"

	"maille/node/config"
	"maille/node/quality/connevent"
	"maille/node/signal"
	"maille/node/steering/nearest/estimate"
	"maille/placement"
)

const (
	// moveCheckInterval is the longest time between two checks of a distant session. A new one is checked more often,
	// because its network is probably still being learned.
	moveCheckInterval = 30 * time.Second
	// moveInterval is the minimum time between two moves of a participant, in case it returns to this node.
	moveInterval = time.Hour
	// moveRate is the number of moves per second. A join costs about 5 ms of CPU time, so they use a tenth of a core.
	moveRate = 20
)

// mayMove excludes sessions whose region was requested, configured, or forced by a failure or an operator.
func (s *Service) mayMove(e connevent.Event) bool {
	switch e.Join.Placement {
	case signal.PlacedByEntry, signal.PlacedByMeasurement, signal.PlacedByExploration:
		return e.Kind == connevent.Sampled && e.Path.MinRTT >= estimate.MoveGain &&
			s.deps.Config.RegionLearning != config.LearnForJoins
	}
	return false
}

// move asks a client to migrate if another region is much nearer. Its entry node finds that region in the same evidence.
func (s *Service) move(j *signal.Join, network netip.Prefix, rtt time.Duration) {
	evidence, client, now := s.evidence(network), j.Room+"\x00"+j.Identity, time.Now()
	if len(evidence) < 2 || s.clientMoves.Exhausted(client, now) || !s.deps.Raft.Quorum() {
		return
	}
	v := s.mesh.Placement().View()
	to := evidence.Read(s.deps.Cluster.Now(), v, estimate.ClientOf(network, j.Identity)).Move(s.deps.Config.Region, rtt)
	if to == "" || !slices.Contains(s.openRegions(v, placement.Request{Room: j.Room, Region: to}), to) {
		return
	}
	if r := s.findRoom(j.Room); r != nil && s.nodeMoves.Take(now) && r.Sessions.MoveClient(j.Identity) {
		s.clientMoves.Take(client, now)
		s.metrics.count(moved)
		s.deps.Log.Info("moving a participant to a nearer region", "room", j.Room, "identity", j.Identity, "rtt", rtt, "to", to)
	}
}
