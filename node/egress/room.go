package egress

import (
	"image"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/node/egress/plan"
	"maille/node/egress/recorder"
	"maille/node/egress/stream"
	"maille/node/room"
	"maille/node/room/media"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
	"maille/relay/codec"
)

// rejoinTimeout is how long a recording continues after its participants have left. Clients try to reconnect for 15 s.
const rejoinTimeout = 20 * time.Second

// roomState tracks the participants and tracks that are available to record.
type roomState struct {
	present bool
	seen    bool // present was true at some point
	left    time.Time
	// skipping collects the publishers of the tracks that want rejects, until the room calls changed.
	skipping map[string]reason
	// skipped is why a requested track was last left out. unrecordable is set while that leaves nothing to record.
	skipped, unrecordable reason
	wasUnrecordable       bool // unrecordable was set at some point
	muted                 bool // whether the first track is muted
	first                 *plan.FirstTrack
	latest                recorder.Scene
	sides                 map[string]compose.Side // stereo channel by audio track SID
}

func refused(why reason) error { return status.Error(codes.FailedPrecondition, string(why)) }

// enter joins the room as a recorder. The room calls back on its own loop, which a panic in the job must not reach.
func (j *job) enter(record *meshpb.Room) (leave func(), err error) {
	return j.service.deps.Rooms.AddRecorder(record, room.Recorder{
		Identity: j.info.EgressId, Ended: func() { j.end(reasonRoom) },
		Want: func(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) (want bool) {
			_ = j.unit.Do(func() { want = j.want(owner, t) })
			return want
		},
		Changed: func(tracks []media.Recordable, participants []*livekit.ParticipantInfo) {
			_ = j.unit.Do(func() { j.changed(tracks, participants) })
		},
	})
}

// want reports whether a track should be recorded.
func (j *job) want(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) bool {
	if !j.plan.Selects(owner, t) {
		return false
	}
	if t.Encryption != livekit.Encryption_NONE {
		j.skip(owner, reasonEncrypted)
		return false
	}
	return true
}

// skip notes that one of a participant's tracks is requested but cannot be recorded.
func (j *job) skip(owner *livekit.ParticipantInfo, why reason) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := &j.roomState
	if s.skipping == nil {
		s.skipping = make(map[string]reason)
	}
	if s.skipped != why {
		j.log.Warn("skipping a track", "participant", owner.Identity, "why", why)
	}
	s.skipping[owner.Identity], s.skipped = why, why
}

// unrecordable returns why nothing that the request selects can be recorded, or "".
func (j *job) unrecordable() reason {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.roomState.unrecordable
}

// onlyUnrecordable reports whether all participants published tracks and none could be recorded, as in an end-to-end
// encrypted meeting. A file of name tiles and silence would pass for a recording of that meeting.
func (j *job) onlyUnrecordable() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.roomState.wasUnrecordable && j.roomState.first == nil
}

// whyEmpty returns the error of a recording that has no media.
func (j *job) whyEmpty() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	const none = "no recordable tracks were published"
	switch s := &j.roomState; {
	case s.skipped != "":
		return none + ": " + string(s.skipped)
	case s.first != nil:
		return none + ": the tracks were muted or sent no media"
	}
	return none
}

// changed passes the current set of tracks to the recorder. Tracks that cannot be recorded are left out. They end the
// recording only if the request names no other track.
func (j *job) changed(tracks []media.Recordable, participants []*livekit.ParticipantInfo) {
	tracks = slices.DeleteFunc(slices.Clone(tracks), func(t media.Recordable) bool {
		readable := stream.Readable(codec.Of(t.Track.Mime()))
		if !readable {
			j.skip(t.Owner, reasonCodec)
		}
		return !readable
	})
	scene, muteChanged := j.updateRoomState(tracks, participants)
	j.recorder.Record(scene)
	if l := j.audioSink.Load(); l != nil && muteChanged {
		l.Mute(len(tracks) > 0 && tracks[0].Info.Muted)
	}
	if why := j.unrecordable(); why != "" && !j.plan.Composite() && j.plan.Identity == "" {
		j.end(why)
	}
}

func (j *job) updateRoomState(tracks []media.Recordable, participants []*livekit.ParticipantInfo) (scene recorder.Scene, muteChanged bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := &j.roomState
	tracks, levelOnly := j.splitLevelOnly(tracks)
	present, allSkipped := len(tracks) > 0, len(tracks) == 0 && len(s.skipping) > 0
	switch {
	case j.plan.Composite():
		present = len(participants) > 0
		allSkipped = allSkipped && !slices.ContainsFunc(participants, func(p *livekit.ParticipantInfo) bool { return s.skipping[p.Identity] == "" })
	case j.plan.Identity != "":
		present = slices.ContainsFunc(participants, func(p *livekit.ParticipantInfo) bool { return p.Identity == j.plan.Identity })
	}
	if s.unrecordable = ""; allSkipped {
		s.unrecordable, s.wasUnrecordable = s.skipped, true
	}
	clear(s.skipping)
	if s.present && !present {
		s.left = time.Now()
	}
	s.present, s.seen = present, s.seen || present
	if s.first == nil && len(tracks) > 0 {
		s.first = &plan.FirstTrack{Info: tracks[0].Info, Owner: tracks[0].Owner.Identity}
	}
	s.latest.Sources = append(j.sources(tracks), levelOnly...)
	if j.plan.Composite() {
		s.latest.Participants = tiles(tracks, participants)
	}
	was := s.muted
	s.muted = len(tracks) > 0 && tracks[0].Info.Muted
	return s.latest, s.muted != was
}

// splitLevelOnly separates the audio tracks of a video-only composite, which it reads only to find the active speaker.
func (j *job) splitLevelOnly(tracks []media.Recordable) (recorded []media.Recordable, levelOnly []recorder.Source) {
	for _, t := range tracks {
		if j.plan.VideoOnly && t.Info.Type == livekit.TrackType_AUDIO {
			levelOnly = append(levelOnly, recorder.Source{Sid: t.Info.Sid, Identity: recordedIdentity(t.Owner), Track: t.Track, Muted: t.Info.Muted, LevelOnly: true})
		} else {
			recorded = append(recorded, t)
		}
	}
	return recorded, levelOnly
}

// setLayout changes the layout.
func (j *job) setLayout(layout string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.roomState.latest.Layout = layout
	j.recorder.Record(j.roomState.latest)
}

// emptySince returns when the last recorded participant left. It returns the zero time if one is present or none has
// joined yet.
func (j *job) emptySince() time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s := &j.roomState; s.present || !s.seen {
		return time.Time{}
	}
	return j.roomState.left
}

// stage returns what chooses the video tracks and layers of a room composite, or nil for other recordings.
func stage(p *plan.Plan) recorder.Stage {
	if !p.WholeRoom() || p.AudioOnly {
		return nil
	}
	return compose.NewStage(*p.VideoOptions())
}

// tiles returns the name, the microphone state and the visible video tracks of each participant.
func tiles(tracks []media.Recordable, participants []*livekit.ParticipantInfo) []recorder.Participant {
	out := make([]recorder.Participant, 0, len(participants))
	for _, p := range participants {
		tile := recorder.Participant{Identity: recordedIdentity(p), Name: recordedName(p)}
		tile.Muted = !slices.ContainsFunc(p.Tracks, func(t *livekit.TrackInfo) bool {
			return t.Type == livekit.TrackType_AUDIO && t.Source != livekit.TrackSource_SCREEN_SHARE_AUDIO && !t.Muted
		})
		for _, t := range tracks {
			switch {
			case t.Owner.Identity != p.Identity || t.Info.Type != livekit.TrackType_VIDEO || t.Info.Muted:
			case t.Info.Source == livekit.TrackSource_SCREEN_SHARE:
				tile.Screen = t.Info.Sid
			default:
				tile.Camera = t.Info.Sid
			}
		}
		out = append(out, tile)
	}
	return out
}

// sources maps room tracks to tracks in the file. Each track that is mixed or composited gets its own file track.
// Otherwise the file has one audio and one video track, which continue with the participant's next published track. The
// caller must hold mu.
func (j *job) sources(tracks []media.Recordable) (out []recorder.Source) {
	taken := make(map[string]bool)
	for _, t := range tracks {
		s := recorder.Source{
			Sid: t.Info.Sid, Identity: recordedIdentity(t.Owner), Track: t.Track, Muted: t.Info.Muted, Spatial: relay.MaxSpatial - 1,
			Title: strings.TrimSpace(maskNumbers(t.Owner, t.Owner.Name) + " " + strings.ToLower(strings.ReplaceAll(t.Info.Source.String(), "_", " "))),
		}
		s.ScreenShare = t.Info.Source == livekit.TrackSource_SCREEN_SHARE
		isAudio := t.Info.Type == livekit.TrackType_AUDIO
		switch s.Line = t.Info.Type.String(); {
		case isAudio && j.plan.Composite():
			s.Line, s.Title = t.Info.Sid, compose.Title(t.Info.Sid, j.side(t))
		case j.plan.WholeRoom():
			s.Line, s.Title = t.Info.Sid, t.Info.Sid
			for _, l := range t.Info.Layers {
				s.Layers = append(s.Layers, image.Pt(int(l.Width), int(l.Height)))
			}
		case taken[s.Line]:
			continue
		}
		taken[s.Line] = true
		out = append(out, s)
	}
	return out
}

// side returns the stereo channel of a track, which stays the same for the life of the track. The caller must hold mu.
func (j *job) side(t media.Recordable) compose.Side {
	s, known := j.roomState.sides[t.Info.Sid]
	if !known {
		if j.roomState.sides == nil {
			j.roomState.sides = make(map[string]compose.Side)
		}
		s = j.plan.Side(t.Owner, t.Info, len(j.roomState.sides))
		j.roomState.sides[t.Info.Sid] = s
	}
	return s
}

// tracks returns the codecs of the tracks that are being recorded.
func (j *job) tracks() (out []file.Track) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range j.roomState.latest.Sources {
		out = append(out, file.Track{Codec: codec.Of(s.Track.Mime())})
	}
	return out
}

// first returns the first track of the recording, or nil if there has been none.
func (j *job) first() *plan.FirstTrack {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.roomState.first
}
