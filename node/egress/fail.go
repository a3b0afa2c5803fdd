package egress

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/lifecycle"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// abandon fails a job whose run method has panicked. The job's state may be corrupt, so the final record is derived from
// the stored one.
func (j *job) abandon(ctx context.Context) {
	j.shutDown()
	_ = j.unit.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, settleTimeout)
		defer cancel()
		j.store.Settle(ctx)
	})
	_ = j.unit.Do(func() { _ = j.store.Close() })
	s := j.service
	rec, info := s.get(j.info.EgressId)
	switch {
	case info == nil || ended(info) || claimOf(rec, info).beats(claim{term: j.record.Term, node: s.cluster.Self()}):
	case rec.Term == j.record.Term:
		s.fail(rec, lifecycle.ReasonPanic, string(lifecycle.ReasonPanic))
	default: // the job had not written its record yet
		s.failOrphan(rec, lifecycle.ReasonPanic, string(lifecycle.ReasonPanic))
	}
}

// shutDown leaves the room and stops the job's goroutines and ffmpeg processes. The job may be only partly started, and
// a panic in one step does not skip the others.
func (j *job) shutDown() {
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	for _, step := range []func(){
		func() { j.leave() },
		func() {
			if j.recorder != nil {
				ctx, cancel := context.WithTimeout(context.Background(), settleTimeout)
				defer cancel()
				j.recorder.Stop(ctx, time.Now())
			}
		},
		func() { j.composition.close() },
		func() { _ = j.live.close(canceled) },
		j.releaseEncoder,
	} {
		_ = j.unit.Do(step)
	}
}

// failOrphan fails a recording that runs on no node, without reading its media.
func (s *Service) failOrphan(rec *meshpb.Recording, why lifecycle.Reason, message string) {
	if s.checkOrphaned(rec, infoOf(rec).GetEgressId()) != nil {
		return
	}
	rec = proto.CloneOf(rec)
	rec.Term++
	s.fail(rec, why, message)
}

// fail stores and announces the end of a recording that has no working job. Its chunks are kept for chunkRetention.
func (s *Service) fail(rec *meshpb.Recording, why lifecycle.Reason, message string) {
	info, now := s.describe(rec), time.Now().UnixNano()
	info.Status, info.Error, info.Details, info.UpdatedAt = livekit.EgressStatus_EGRESS_FAILED, message, why.Details(), now
	if info.EndedAt == 0 {
		info.EndedAt = now
	}
	for _, stream := range append(info.GetStream().GetInfo(), info.StreamResults...) {
		if stream.Status == livekit.StreamInfo_ACTIVE {
			stream.Status, stream.EndedAt = livekit.StreamInfo_FAILED, now
		}
	}
	rec.Node, rec.Unannounced, rec.BeatNs = s.cluster.Self(), false, now
	s.saveLeftover(rec, info)
	var err error
	if rec.Info, err = proto.Marshal(redacted(info)); err == nil {
		err = s.put(rec, info)
	}
	if err != nil {
		s.log.Warn("failed to publish recording state to the cluster", "egress", info.EgressId, "err", err)
		return
	}
	s.emit("egress_ended", rec, info)
	s.log.Warn("recording failed", "room", info.RoomName, "egress", info.EgressId, "err", message)
}
