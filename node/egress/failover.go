package egress

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/compose"
	"maille/node/egress/lifecycle"
	"maille/node/egress/plan"
	"maille/node/ffmpeg"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// lastAlive returns the latest time at which a recording's node may still have been running it, or ifAlive if that node
// is alive. The result is an upper bound: if this node has restarted since the failure, it knows only that the failure
// happened before the restart.
func (s *Service) lastAlive(rec *meshpb.Recording, ifAlive time.Time) time.Time {
	written := time.Unix(0, rec.BeatNs)
	if rec.Node == "" { // the last write released the recording
		return written
	}
	since, down := s.cluster.DownSince(rec.Node)
	if !down {
		since = ifAlive
	}
	return latest(since, written)
}

// endTime returns an upper bound on the end time of a failed node's recording, or the zero time if the recording should
// continue. The failed node may be this node before a restart.
func (s *Service) endTime(rec *meshpb.Recording, info *livekit.EgressInfo) time.Time {
	room, failed := s.room(info.RoomName), s.lastAlive(rec, s.created)
	switch o := s.lastCommand(info.EgressId); {
	case info.EndedAt > 0:
		return time.Unix(0, info.EndedAt)
	case o.GetStop():
		return time.Unix(0, min(o.AtNs, failed.UnixNano()))
	case room == nil || room.Epoch != rec.RoomEpoch:
		return failed
	}
	return time.Time{}
}

// lost reports whether a recording's node has been down for longer than the chunk retention period.
func (s *Service) lost(rec *meshpb.Recording) bool {
	return time.Since(s.lastAlive(rec, time.Now())) > chunkRetention
}

// currentFile returns the index in info.FileResults of the file being recorded. The entry does not exist until the
// recording starts.
func currentFile(rec *meshpb.Recording, info *livekit.EgressInfo) int {
	if rec.OriginNs == 0 {
		return len(info.FileResults)
	}
	return max(len(info.FileResults)-1, 0)
}

// onlyOn returns the node whose disk holds the only copy of some of a file's chunks, or "" if there is no such node.
func onlyOn(rec *meshpb.Recording, file int) string {
	if file >= len(rec.GetOnlyOn()) {
		return ""
	}
	return rec.OnlyOn[file]
}

// takeOver continues the recording of a failed node. If the recording was already ending or its room has closed,
// takeOver only finishes the file.
func (s *Service) takeOver(ctx context.Context, rec *meshpb.Recording) {
	info := s.describe(rec)
	log := s.log.With("room", info.RoomName, "egress", info.EgressId)
	if !s.mayProcess(rec, info, s.cluster.Self()) {
		if s.lost(rec) {
			s.failOrphan(rec, lifecycle.ReasonFailed, "no node came back in the regions that the room allows")
		}
		return
	}
	own := s.withCrashes(rec, info.EgressId)
	if tooManyCrashes(own) {
		s.failOrphan(own, lifecycle.ReasonCrashes, crashesError(own, info))
		return
	}
	p, err := s.plan(info)
	if err == nil {
		err = s.checkCapable(p)
	}
	if err != nil {
		log.Info("cannot take over recording from failed node", "media_node", rec.Node, "err", status.Convert(err).Message())
		return
	}
	former, self := rec.Node, s.cluster.Self()
	only := onlyOn(rec, currentFile(rec, info))
	if len(rec.OnlyOn) == 0 && p.S3 == nil { // written by an older version that did not set OnlyOn
		only = former
	}
	if i := currentFile(rec, info); otherDefault(p, rec) && only == "" && i < len(own.OnlyOn) {
		only, own.OnlyOn[i] = former, former
	}
	separateFile := p.File && only != self && (only != "" || p.S3 == nil || otherDefault(p, rec))
	own.Node, own.Term = self, rec.Term+1
	j := s.newJob(p, info, own)
	room := s.room(info.RoomName)
	if j.ended = s.endTime(rec, info); !j.ended.IsZero() {
		room = nil
	} else {
		j.roomState.latest.Layout = s.lastCommand(info.EgressId).GetLayout()
	}
	if separateFile && room == nil {
		if s.lost(rec) {
			s.failOrphan(rec, lifecycle.ReasonFailed, "node "+only+", which has the recording on its disk, did not come back")
		}
		return
	}
	if separateFile {
		own.OriginNs, own.FileName = 0, "" // continue in a second file
		j.file = currentFile(own, info)
	}
	s.noteAttempt(ctx, rec, info.EgressId)
	if err = j.launch(ctx, room); errors.Is(err, errPanic) {
		s.failOrphan(rec, lifecycle.ReasonPanic, string(lifecycle.ReasonPanic))
		return
	}
	if err == nil {
		if err = s.checkOrphaned(rec, info.EgressId); err == nil {
			err = s.add(j)
		}
		if err != nil {
			j.abort()
		}
	}
	if err != nil {
		s.attempts.Delete(s.attemptID(info.EgressId))
		log.Warn("cannot take over recording from failed node", "media_node", former, "err", err)
		return
	}
	log.Info("took over recording from failed node", "media_node", former)
	s.onCommand(info.EgressId) // a command may have arrived during the takeover
}

// checkOrphaned returns an error if a recording has ended or been taken over since rec was read. That can happen
// because opening the storage for a takeover can take seconds.
func (s *Service) checkOrphaned(rec *meshpb.Recording, id string) error {
	switch now, info := s.get(id); {
	case info == nil || ended(info):
		return errors.New("it has ended")
	case now.Term != rec.Term || s.runsElsewhere(now.Node):
		return errors.New("another node runs it")
	}
	return nil
}

// checkCapable returns an error if this node lacks something that the recording needs.
func (s *Service) checkCapable(p *plan.Plan) error {
	if p.WantsFFmpeg() {
		switch err := checkFFmpeg(p.FFmpegOutputs(compose.KeepNone)); {
		case err == nil:
		case p.NeedsFFmpeg():
			return status.Error(codes.FailedPrecondition, err.Error())
		default:
			s.log.Warn("recording will keep the published codecs, which few players support in MP4, and ignore its encoding options", "err", err)
		}
	}
	return dirError(os.MkdirAll(s.temp(), 0o750))
}

// lacksFFmpeg reports whether another node's error says that its ffmpeg is missing or unsuitable. All releases answer
// that with the same advice.
func lacksFFmpeg(err error) bool {
	return status.Code(err) == codes.FailedPrecondition && strings.Contains(err.Error(), ffmpeg.InstallAdvice)
}

func dirError(err error) error {
	if err == nil {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "cannot write recordings on this node: %v; set record.dir to a writable directory", err)
}

func checkFFmpeg(o compose.Outputs) error { return o.Check(context.Background()) }
