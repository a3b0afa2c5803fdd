package egress

import (
	"image"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/node/egress/plan"
	"maille/node/egress/recorder"
	"maille/node/egress/statemachine"
	"maille/node/room/media"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/codec"
)

// roomState tracks the participants and tracks that are available to record.
type roomState struct {
	plan *plan.Plan
	log  *slog.Logger

	mu      sync.Mutex // guards the fields below
	present bool
	seen    bool // present was true at some point
	left    time.Time
	lost    bool // a recorded participant has disappeared without leaving, and nobody has been present since
	// skipping collects the publishers of the tracks that want rejects, until the room calls changed.
	skipping map[string]statemachine.Reason
	// skipped is why a requested track was last left out. unrecordable is set while that leaves nothing to record.
	skipped, unrecordable statemachine.Reason
	wasUnrecordable       bool // unrecordable was set at some point
	muted                 bool // whether the first track is muted
	first                 *plan.FirstTrack
	latest                recorder.Scene
	paused                bool
	pausedUntil           time.Time
	sides                 map[string]compose.Side // stereo channel by audio track SID
}

// want reports whether a track should be recorded.
func (r *roomState) want(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) bool {
	if !r.plan.Selects(owner, t) {
		return false
	}
	if t.Encryption != livekit.Encryption_NONE {
		r.skip(owner, statemachine.ReasonEncrypted)
		return false
	}
	return true
}

// skip notes that one of a participant's tracks is requested but cannot be recorded.
func (r *roomState) skip(owner *livekit.ParticipantInfo, why statemachine.Reason) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.skipping == nil {
		r.skipping = make(map[string]statemachine.Reason)
	}
	if r.skipped != why {
		r.log.Warn("skipping a track", "participant", owner.Identity, "why", why)
	}
	r.skipping[owner.Identity], r.skipped = why, why
}

// lose notes that a participant has disappeared without leaving. The room then calls update.
func (r *roomState) lose(identity string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	recorded := identity == r.plan.Identity || r.first != nil && identity == r.first.Owner
	r.lost = r.lost || recorded || r.plan.Composite() && r.present
}

// whyUnrecordable returns why nothing that the request selects can be recorded, or "".
func (r *roomState) whyUnrecordable() statemachine.Reason {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.unrecordable
}

// onlyUnrecordable reports whether all participants published tracks and none could be recorded, as in an end-to-end
// encrypted meeting. A file of name tiles and silence would pass for a recording of that meeting.
func (r *roomState) onlyUnrecordable() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.wasUnrecordable && r.first == nil
}

// whyEmpty returns the error of a recording that has no media.
func (r *roomState) whyEmpty() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	const none = "no recordable tracks were published"
	switch {
	case r.skipped != "":
		return none + ": " + string(r.skipped)
	case r.first != nil:
		return none + ": the tracks were muted or sent no media"
	}
	return none
}

// update notes what to record of the room's tracks and participants.
func (r *roomState) update(tracks []media.Recordable, participants []*livekit.ParticipantInfo) (muteChanged bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	tracks, levelOnly := r.splitLevelOnly(tracks)
	present, allSkipped := len(tracks) > 0, len(tracks) == 0 && len(r.skipping) > 0
	switch {
	case r.plan.Composite():
		present = len(participants) > 0
		allSkipped = allSkipped && !slices.ContainsFunc(participants, func(p *livekit.ParticipantInfo) bool { return r.skipping[p.Identity] == "" })
	case r.plan.Identity != "":
		present = slices.ContainsFunc(participants, func(p *livekit.ParticipantInfo) bool { return p.Identity == r.plan.Identity })
	}
	if r.unrecordable = ""; allSkipped {
		r.unrecordable, r.wasUnrecordable = r.skipped, true
	}
	clear(r.skipping)
	if r.present && !present {
		r.left = time.Now()
	}
	r.present, r.seen, r.lost = present, r.seen || present, r.lost && !present
	if r.first == nil && len(tracks) > 0 {
		r.first = &plan.FirstTrack{Info: tracks[0].Info, Owner: tracks[0].Owner.Identity}
	}
	r.latest.Sources, r.latest.Present, r.latest.Lost = append(r.sources(tracks), levelOnly...), present, r.lost
	if r.plan.Composite() {
		r.latest.Participants = tiles(tracks, participants)
	}
	was := r.muted
	r.muted = len(tracks) > 0 && tracks[0].Info.Muted
	return r.muted != was
}

// splitLevelOnly separates the audio tracks of a video-only composite, which it reads only to find the active speaker.
func (r *roomState) splitLevelOnly(tracks []media.Recordable) (recorded []media.Recordable, levelOnly []recorder.Source) {
	for _, t := range tracks {
		if r.plan.VideoOnly && t.Info.Type == livekit.TrackType_AUDIO {
			levelOnly = append(levelOnly, recorder.Source{Sid: t.Info.Sid, Identity: recordedIdentity(t.Owner), Track: t.Track, Muted: t.Info.Muted, LevelOnly: true})
		} else {
			recorded = append(recorded, t)
		}
	}
	return recorded, levelOnly
}

// emptySince returns when the last recorded participant left. It returns the zero time if one is present or none has
// joined yet.
func (r *roomState) emptySince() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.present || !r.seen {
		return time.Time{}
	}
	return r.left
}

// tiles returns the name, the microphone state and the visible video tracks of each participant.
func tiles(tracks []media.Recordable, participants []*livekit.ParticipantInfo) []file.Participant {
	out := make([]file.Participant, 0, len(participants))
	for _, p := range participants {
		tile := file.Participant{Identity: recordedIdentity(p), Name: recordedName(p)}
		tile.Interpreter = livekit.Interprets(p)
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
func (r *roomState) sources(tracks []media.Recordable) (out []recorder.Source) {
	taken := make(map[string]bool)
	for _, t := range tracks {
		s := recorder.Source{
			Sid: t.Info.Sid, Identity: recordedIdentity(t.Owner), Track: t.Track, Muted: t.Info.Muted, Spatial: relay.MaxSpatial - 1,
			Title: strings.TrimSpace(maskNumbers(t.Owner, t.Owner.Name) + " " + strings.ToLower(strings.ReplaceAll(t.Info.Source.String(), "_", " "))),
		}
		s.ScreenShare, s.Simulcast = t.Info.Source == livekit.TrackSource_SCREEN_SHARE, t.Simulcast
		isAudio := t.Info.Type == livekit.TrackType_AUDIO
		switch s.Line = t.Info.Type.String(); {
		case isAudio && r.plan.Composite():
			s.Line, s.Title = t.Info.Sid, compose.Title(t.Info.Sid, r.side(t))
		case r.plan.WholeRoom():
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
func (r *roomState) side(t media.Recordable) compose.Side {
	s, known := r.sides[t.Info.Sid]
	if !known {
		if r.sides == nil {
			r.sides = make(map[string]compose.Side)
		}
		s = r.plan.Side(t.Owner, t.Info, len(r.sides))
		r.sides[t.Info.Sid] = s
	}
	return s
}

// tracks returns the codecs of the tracks that are being recorded.
func (r *roomState) tracks() (out []file.Track) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.latest.Sources {
		out = append(out, file.Track{Codec: codec.Of(s.Track.Mime())})
	}
	return out
}

// firstTrack returns the first track of the recording, or nil if there has been none.
func (r *roomState) firstTrack() *plan.FirstTrack {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.first
}

// occupied reports whether a recorded participant is in the room.
func (r *roomState) occupied() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.present
}

// setLayout changes the layout, and passes the new scene to the recorder.
func (r *roomState) setLayout(layout string, to *recorder.Recorder) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest.Layout = layout
	to.Record(r.scene())
}
