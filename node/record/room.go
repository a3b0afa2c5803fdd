package record

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/record/compose"
	"maille/node/record/recorder"
	"maille/node/room"
	"maille/node/room/media"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
)

// returnWithin is how long people may take to come back before a recording without them ends: clients
// reconnect for 15 s.
const returnWithin = 20 * time.Second

// scene is who and what there is to record.
type scene struct {
	present bool
	seen    bool // ever
	left    time.Time
	secret  bool
	muted   bool // the first track
	first   *firstTrack
	latest  recorder.Scene
	sides   map[string]compose.Side // of sound, by sid
}

func refused(why reason) error { return status.Error(codes.FailedPrecondition, string(why)) }

// enter takes part in the room.
func (j *job) enter(record *meshpb.Room) (leave func(), err error) {
	return j.service.cfg.Node.Enter(record, room.Recorder{
		Identity: j.info.EgressId, Want: j.want, Changed: j.changed, Ended: func() { j.end(reasonRoom) },
	})
}

// want reports whether a track is to be recorded.
func (j *job) want(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) bool {
	p, sound := j.plan, t.Type == livekit.TrackType_AUDIO
	screen := t.Source == livekit.TrackSource_SCREEN_SHARE || t.Source == livekit.TrackSource_SCREEN_SHARE_AUDIO
	switch {
	case sound && p.videoOnly || !sound && p.audioOnly:
		return false
	case sound && p.mixing != nil:
		if _, ok := p.mixing.side(owner, t, 0); !ok {
			return false
		}
	case p.whole():
	case p.identity != "":
		if owner.Identity != p.identity || screen != p.screen {
			return false
		}
	case t.Sid != p.audio && t.Sid != p.video:
		return false
	}
	if t.Encryption != livekit.Encryption_NONE {
		j.mu.Lock()
		j.scene.secret = true
		j.mu.Unlock()
		j.end(reasonSecret)
		return false
	}
	return true
}

func (j *job) secret() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.scene.secret
}

// changed gives the recorder the tracks that are there now.
func (j *job) changed(tracks []media.Recordable, people []*livekit.ParticipantInfo) {
	present := len(tracks) > 0
	switch {
	case j.plan.composite():
		present = len(people) > 0
	case j.plan.identity != "":
		present = slices.ContainsFunc(people, func(p *livekit.ParticipantInfo) bool { return p.Identity == j.plan.identity })
	}
	j.mu.Lock()
	s := &j.scene
	if s.present && !present {
		s.left = j.now()
	}
	s.present, s.seen = present, s.seen || present
	if s.first == nil && len(tracks) > 0 {
		s.first = &firstTrack{tracks[0].Info, tracks[0].Owner.Identity}
	}
	s.latest.Sources = j.sources(tracks)
	if j.plan.composite() {
		s.latest.People = seats(tracks, people)
	}
	latest := s.latest
	was := s.muted
	s.muted = len(tracks) > 0 && tracks[0].Info.Muted
	now := s.muted
	j.mu.Unlock()
	j.recorder.Record(latest)
	if l := j.hears.Load(); l != nil && now != was {
		l.Mute(now)
	}
}

// arrange changes the layout.
func (j *job) arrange(layout string) {
	j.mu.Lock()
	j.scene.latest.Layout = layout
	latest := j.scene.latest
	j.mu.Unlock()
	j.recorder.Record(latest)
}

// left returns since when there has been nobody to record, zero while there is, or never was.
func (j *job) left() time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	if s := &j.scene; s.present || !s.seen {
		return time.Time{}
	}
	return j.scene.left
}

// fewTracks is up to how many tracks a composite takes cameras in full size. Of more each is small.
const fewTracks = 8

// seats says what there is to see of each participant.
func seats(tracks []media.Recordable, people []*livekit.ParticipantInfo) []recorder.Person {
	out := make([]recorder.Person, 0, len(people))
	for _, p := range people {
		seat := recorder.Person{Identity: p.Identity, Name: cmp.Or(p.Name, p.Identity)}
		for _, t := range tracks {
			switch {
			case t.Owner.Identity != p.Identity || t.Info.Type != livekit.TrackType_VIDEO || t.Info.Muted:
			case t.Info.Source == livekit.TrackSource_SCREEN_SHARE:
				seat.Screen = t.Info.Sid
			default:
				seat.Camera = t.Info.Sid
			}
		}
		out = append(out, seat)
	}
	return out
}

// sources assigns tracks to those of the file. What is mixed, or arranged in a picture, has its own. Else
// there is one for sound and one for pictures, which the next track of a participant continues. The caller
// holds mu.
func (j *job) sources(tracks []media.Recordable) (out []recorder.Source) {
	taken := make(map[string]bool)
	for _, t := range tracks {
		s := recorder.Source{
			Sid: t.Info.Sid, Identity: t.Owner.Identity, Track: t.Track, Muted: t.Info.Muted, Spatial: relay.MaxSpatial - 1,
			Title: strings.TrimSpace(t.Owner.Name + " " + strings.ToLower(strings.ReplaceAll(t.Info.Source.String(), "_", " "))),
		}
		sound := t.Info.Type == livekit.TrackType_AUDIO
		switch s.Line = t.Info.Type.String(); {
		case sound && j.plan.composite():
			s.Line, s.Title = t.Info.Sid, compose.Title(t.Info.Sid, j.side(t))
		case j.plan.whole():
			s.Line, s.Title = t.Info.Sid, t.Info.Sid
			if len(tracks) > fewTracks && t.Info.Source != livekit.TrackSource_SCREEN_SHARE {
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

// side returns where a track is heard as long as it lasts. The caller holds mu.
func (j *job) side(t media.Recordable) compose.Side {
	s, known := j.scene.sides[t.Info.Sid]
	if !known {
		if j.scene.sides == nil {
			j.scene.sides = make(map[string]compose.Side)
		}
		s, _ = j.plan.mixing.side(t.Owner, t.Info, len(j.scene.sides))
		j.scene.sides[t.Info.Sid] = s
	}
	return s
}

// first returns the first track of the recording, nil if there was none.
func (j *job) first() *firstTrack {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.scene.first
}
