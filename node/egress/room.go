package egress

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/compose"
	"maille/node/egress/recorder"
	"maille/node/room"
	"maille/node/room/media"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
)

// rejoinTimeout is how long a recording continues after its participants have left. Clients try to reconnect for 15 s.
const rejoinTimeout = 20 * time.Second

// roomState tracks the participants and tracks that are available to record.
type roomState struct {
	present   bool
	seen      bool // present was true at some point
	left      time.Time
	encrypted bool
	muted     bool // whether the first track is muted
	first     *firstTrack
	latest    recorder.Scene
	sides     map[string]compose.Side // stereo channel by audio track SID
}

func refused(why reason) error { return status.Error(codes.FailedPrecondition, string(why)) }

// enter joins the room as a recorder.
func (j *job) enter(record *meshpb.Room) (leave func(), err error) {
	return j.service.deps.Rooms.AddRecorder(record, room.Recorder{
		Identity: j.info.EgressId, Want: j.want, Changed: j.changed, Ended: func() { j.end(reasonRoom) },
	})
}

// want reports whether a track should be recorded.
func (j *job) want(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) bool {
	p, isAudio := j.plan, t.Type == livekit.TrackType_AUDIO
	screen := t.Source == livekit.TrackSource_SCREEN_SHARE || t.Source == livekit.TrackSource_SCREEN_SHARE_AUDIO
	switch {
	case isAudio && p.videoOnly || !isAudio && p.audioOnly:
		return false
	case isAudio && p.mixing != nil:
		if _, ok := p.mixing.side(owner, t, 0); !ok {
			return false
		}
	case p.wholeRoom():
	case p.identity != "":
		if owner.Identity != p.identity || screen != p.screen {
			return false
		}
	case t.Sid != p.audio && t.Sid != p.video:
		return false
	}
	if t.Encryption != livekit.Encryption_NONE {
		j.mu.Lock()
		j.roomState.encrypted = true
		j.mu.Unlock()
		j.end(reasonEncrypted)
		return false
	}
	return true
}

func (j *job) encrypted() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.roomState.encrypted
}

// changed passes the current set of tracks to the recorder.
func (j *job) changed(tracks []media.Recordable, participants []*livekit.ParticipantInfo) {
	present := len(tracks) > 0
	switch {
	case j.plan.composite():
		present = len(participants) > 0
	case j.plan.identity != "":
		present = slices.ContainsFunc(participants, func(p *livekit.ParticipantInfo) bool { return p.Identity == j.plan.identity })
	}
	j.mu.Lock()
	s := &j.roomState
	if s.present && !present {
		s.left = time.Now()
	}
	s.present, s.seen = present, s.seen || present
	if s.first == nil && len(tracks) > 0 {
		s.first = &firstTrack{tracks[0].Info, tracks[0].Owner.Identity}
	}
	s.latest.Sources = j.sources(tracks)
	if j.plan.composite() {
		s.latest.Participants = tiles(tracks, participants)
	}
	latest := s.latest
	was := s.muted
	s.muted = len(tracks) > 0 && tracks[0].Info.Muted
	now := s.muted
	j.mu.Unlock()
	j.recorder.Record(latest)
	if l := j.audioSink.Load(); l != nil && now != was {
		l.Mute(now)
	}
}

// setLayout changes the layout.
func (j *job) setLayout(layout string) {
	j.mu.Lock()
	j.roomState.latest.Layout = layout
	latest := j.roomState.latest
	j.mu.Unlock()
	j.recorder.Record(latest)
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

// maxFullSizeTracks is the number of tracks up to which a composite subscribes to cameras at full resolution. With more
// tracks, each tile is small.
const maxFullSizeTracks = 8

// tiles returns the name and the visible video tracks of each participant.
func tiles(tracks []media.Recordable, participants []*livekit.ParticipantInfo) []recorder.Participant {
	out := make([]recorder.Participant, 0, len(participants))
	for _, p := range participants {
		tile := recorder.Participant{Identity: p.Identity, Name: cmp.Or(p.Name, p.Identity)}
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
			Sid: t.Info.Sid, Identity: t.Owner.Identity, Track: t.Track, Muted: t.Info.Muted, Spatial: relay.MaxSpatial - 1,
			Title: strings.TrimSpace(t.Owner.Name + " " + strings.ToLower(strings.ReplaceAll(t.Info.Source.String(), "_", " "))),
		}
		isAudio := t.Info.Type == livekit.TrackType_AUDIO
		switch s.Line = t.Info.Type.String(); {
		case isAudio && j.plan.composite():
			s.Line, s.Title = t.Info.Sid, compose.Title(t.Info.Sid, j.side(t))
		case j.plan.wholeRoom():
			s.Line, s.Title = t.Info.Sid, t.Info.Sid
			if len(tracks) > maxFullSizeTracks && t.Info.Source != livekit.TrackSource_SCREEN_SHARE {
				s.Spatial = relay.MaxSpatial - 2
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
		s, _ = j.plan.mixing.side(t.Owner, t.Info, len(j.roomState.sides))
		j.roomState.sides[t.Info.Sid] = s
	}
	return s
}

// first returns the first track of the recording, or nil if there has been none.
func (j *job) first() *firstTrack {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.roomState.first
}
