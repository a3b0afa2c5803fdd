package egress

import (
	"context"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/compose"
	"maille/node/egress/plan"
	"maille/node/egress/recorder"
	"maille/node/egress/statemachine"
	"maille/node/egress/stream"
	"maille/node/room"
	"maille/node/room/media"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/codec"
)

func refused(why statemachine.Reason) error {
	return status.Error(codes.FailedPrecondition, string(why))
}

// enter joins the room as a recorder. The room calls back on its own loop, which a panic in the job must not reach.
func (j *job) enter(record *meshpb.Room) (leave func(), err error) {
	mayChange := !j.workspace.skipComposition && j.plan.MayChangeCodec(checkFFmpeg)
	return j.env.deps.Rooms.AddRecorder(record, room.Recorder{
		Identity: j.info.EgressId, Ended: func() { j.end(statemachine.ReasonRoom) },
		AvoidAV1: mayChange && compose.CheckAV1(context.Background()) != nil,
		Want: func(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) (want bool) {
			_ = j.unit.Do(func() { want = j.roomState.want(owner, t) })
			return want
		},
		Lost: j.roomState.lose,
		Changed: func(tracks []media.Recordable, participants []*livekit.ParticipantInfo) {
			if mayChange {
				tracks = withBackups(tracks)
			}
			_ = j.unit.Do(func() { j.changed(tracks, participants) })
		},
	})
}

// withBackups returns the tracks in the codecs that their subscribers receive.
func withBackups(tracks []media.Recordable) []media.Recordable {
	tracks = slices.Clone(tracks)
	for i, t := range tracks {
		if t.Backup != nil {
			tracks[i] = *t.Backup
		}
	}
	return tracks
}

// changed passes the current set of tracks to the recorder. Tracks that cannot be recorded are left out. They end the
// recording only if the request names no other track.
func (j *job) changed(tracks []media.Recordable, participants []*livekit.ParticipantInfo) {
	tracks = slices.DeleteFunc(slices.Clone(tracks), func(t media.Recordable) bool {
		readable := stream.Readable(codec.Of(t.Track.Mime()))
		if !readable {
			j.roomState.skip(t.Owner, statemachine.ReasonCodec)
		}
		return !readable
	})
	muteChanged := j.roomState.update(tracks, participants)
	j.roomState.send(j.recorder)
	if l := j.audioSink.Load(); l != nil && muteChanged {
		l.Mute(len(tracks) > 0 && tracks[0].Info.Muted)
	}
	if why := j.roomState.whyUnrecordable(); why != "" && !j.plan.Composite() && j.plan.Identity == "" {
		j.end(why)
	}
}

// stage returns what chooses the video tracks and layers of a room composite, or nil for other recordings.
func stage(p *plan.Plan) recorder.Stage {
	if !p.WholeRoom() || p.AudioOnly {
		return nil
	}
	return compose.NewStage(*p.VideoOptions())
}
