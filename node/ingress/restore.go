package ingress

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// endNoticeSuffix ends the ID of the entry in which a node notes its last ingress_ended for an ingress. The
	// stream's own entry cannot say so, because another node's write may replace it. A notice has the number 0, so no
	// release takes it for the latest stream.
	endNoticeSuffix = "/ended"
	// endNoticeLife must outlast a partition.
	endNoticeLife = 24 * time.Hour
)

// noteEnd lets a stream that is still running on another node learn that this node has sent ingress_ended.
func (s *Service) noteEnd(e *meshpb.IngressStream) {
	notice := &meshpb.IngressStream{
		IngressId: e.IngressId,
		State:     &livekit.IngressState{ResourceId: e.State.ResourceId, EndedAt: e.State.EndedAt},
	}
	err := s.streams.PutFor(streamID(e.IngressId, s.self)+endNoticeSuffix, notice, endNoticeLife)
	if err != nil {
		s.deps.Log.Warn("other nodes were not notified of ingress_ended", "ingress", e.IngressId, "err", err)
	}
}

// endNotices identifies the last ingress_ended that each node has sent for an ingress.
func (s *Service) endNotices(id string) (ends []string) {
	for _, row := range s.streams.List(streamID(id, "")) {
		if strings.HasSuffix(row.ID, endNoticeSuffix) {
			ends = append(ends, fmt.Sprint(row.ID, row.Value.State.GetResourceId(), row.Value.State.GetEndedAt()))
		}
	}
	return ends
}

func (s *Service) restoreStreams() {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.running))
	s.mu.Unlock()
	for _, st := range all {
		st.restore()
	}
}

// restore corrects the store and the backends if they take the ingress for offline while this stream is running.
func (st *stream) restore() {
	s, e := st.s, st.entry
	s.writing.Lock()
	defer s.writing.Unlock()
	st.stopIfOutdated()
	if st.ctx.Err() != nil || !active(e.State) {
		return
	}
	latest, ends := s.latest(e.IngressId), s.endNotices(e.IngressId)
	unanswered := slices.ContainsFunc(ends, func(end string) bool { return !slices.Contains(st.answered, end) })
	if active(latest.GetState()) && !unanswered {
		return
	}
	if newer(latest, e) {
		e.Number = latest.Number + 1
	}
	e.State.StartedAt, e.State.UpdatedAt = time.Now().UnixNano(), time.Now().UnixNano()
	if err := s.save(st.ingress, e); err != nil {
		st.log.Warn("the state of an ingress stream was not stored", "err", err)
		return
	}
	st.log.Info("ingress stream is still running, although another node reported its end")
	st.answered = ends
	if e.State.Status == livekit.IngressState_ENDPOINT_PUBLISHING {
		s.notify(eventStarted, st.ingress, e.State)
	}
}
