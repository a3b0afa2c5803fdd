package ingress

import (
	"time"

	"maille/node/cluster"
	meshpb "maille/proto/mesh"
)

// orphanInterval is how often a node looks for the streams of failed nodes.
const orphanInterval = 2 * time.Second

// orphanTimeout is how long a node must be down before its streams are ended. An encoder that reconnects sooner causes
// no ingress_ended.
const orphanTimeout = 5 * time.Second

// catchUpDelay is how long a node needs a quorum before it corrects the store. A node without one may be the one that
// is cut off, and one that has just regained it may not have all links and entries yet.
const catchUpDelay = 2 * orphanInterval

var orphanTakeover = cluster.Takeover{Delay: orphanTimeout, Stagger: orphanTimeout}

// reconcile makes the stored streams match the running ones, until the node leaves.
func (s *Service) reconcile() {
	tick := time.NewTicker(orphanInterval)
	defer tick.Stop()
	for lacked := time.Now(); ; {
		select {
		case <-s.ctx.Done():
			return
		case <-tick.C:
		}
		if !s.deps.Raft.Quorum() {
			lacked = time.Now()
		} else if time.Since(lacked) >= catchUpDelay {
			s.endOrphans()
			s.restoreStreams()
		}
	}
}

// endOrphans ends the streams that are stored as active although their node has failed or restarted.
func (s *Service) endOrphans() {
	for _, row := range s.streams.Find(activeLabel) {
		if at, ok := s.orphaned(row.Value); ok {
			s.endOrphan(row.ID, at)
		}
	}
}

// orphaned reports whether this node must end an active stream, and when the stream was lost.
func (s *Service) orphaned(e *meshpb.IngressStream) (at time.Time, ok bool) {
	if e.Node == s.self {
		return time.Now(), s.local(e.IngressId) == nil
	}
	c := s.deps.Cluster
	return c.Health(e.Node).DownSince, c.Inherits(e.Node, orphanTakeover)
}

func (s *Service) endOrphan(id string, at time.Time) {
	s.writing.Lock()
	defer s.writing.Unlock()
	e, _ := s.streams.Get(id)
	if !active(e.GetState()) || e.Node == s.self && s.local(e.IngressId) != nil {
		return // the stream has ended or was replaced since the scan
	}
	in, ok := s.ingresses.Get(e.IngressId)
	if !ok {
		s.streams.Delete(id)
		return
	}
	s.deps.Log.Warn("ingress stream lost with its node", "ingress", e.IngressId, "room", in.Info.RoomName, "failed_node", e.Node)
	abandon(e, in.Info.Reusable, at)
	s.conclude(in, e)
}
