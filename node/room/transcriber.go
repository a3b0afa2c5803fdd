package room

import (
	"regexp"
	"time"

	"maille/node/room/disclosure"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

var languageCode = regexp.MustCompile(`^[a-z]{0,3}$`)

func isSpeechAttribute(key, value string) bool {
	switch key {
	case livekit.SpokenLanguageAttribute, livekit.PageLanguageAttribute:
		return languageCode.MatchString(value)
	case livekit.RoomMicrophoneAttribute:
		return value == "true" || value == ""
	}
	return false
}

// onlyDescribesSpeech reports whether an update only sets the attributes above, which a transcribed room allows
// even without canUpdateOwnMetadata. SDKs send the current name and metadata with every update.
func onlyDescribesSpeech(u *livekit.UpdateParticipantMetadata, now *livekit.ParticipantInfo) bool {
	for key, value := range u.Attributes {
		if !isSpeechAttribute(key, value) {
			return false
		}
	}
	return len(u.Attributes) > 0 && (u.Name == "" || u.Name == now.Name) &&
		(u.Metadata == "" || u.Metadata == now.Metadata)
}

// Transcriber receives the microphones that are published on this node. It is not a participant: each node of a room has
// its own, so that no track is transcribed twice and no audio crosses a link for it.
type Transcriber struct {
	// Hear receives the tracks of one participant that may be transcribed, whenever they may have changed. It runs on the
	// room's loop and must not block or keep info. A nil Hear means that the transcription has stopped.
	Hear func(identity string, info *livekit.ParticipantInfo, tracks []*track.Track)
	// Notice is sent to this node's clients and, until the transcription stops, to those that join later.
	Notice *livekit.UserPacket
	// Recording shows the room as being recorded.
	Recording bool
}

// SetTranscriber replaces the room's transcriber on this node.
func (r *Room) SetTranscriber(t Transcriber) error {
	return r.call(func() {
		r.transcriber = t
		r.updates.sendRoomUpdate(false)
		for identity, p := range r.local {
			p.data.Notify(t.Notice)
			r.notifyTranscriber(identity)
		}
		r.notifyCallers()
		for identity := range r.forwarded {
			r.notifyTranscriber(identity)
		}
	})
}

func (r *Room) transcribed() bool { return r.transcriber.Hear != nil }

// SendSubtitle sends packets in a speaker's name to those who could hear the speech from its start, including the
// speaker.
func (r *Room) SendSubtitle(speaker string, spoken time.Time, packets []*livekit.DataPacket) {
	r.post(func() { r.data.SendSubtitle(speaker, time.Since(spoken), packets) })
}

// TranscribedParticipants returns those whose names the transcriber may know.
func (r *Room) TranscribedParticipants() (out []*livekit.ParticipantInfo, err error) {
	err = r.call(func() { out = r.recorders.presentFor(disclosure.Transcriber) })
	return out, err
}

// notifyTranscriber reads a participant's own state instead of the roster's copy, which a rate limit can delay.
func (r *Room) notifyTranscriber(identity string) {
	if !r.transcribed() {
		return
	}
	if l := r.localSpeaker(identity); l != nil {
		r.transcriber.Hear(identity, l.info, l.transcribable())
	} else {
		r.transcriber.Hear(identity, nil, nil)
	}
}

// localSpeaker returns a client or caller that this node serves, or nil. A participant who is forwarded from another room
// does not count, because it is not notified of this room's transcription.
func (r *Room) localSpeaker(identity string) *localMember {
	if m := r.roster.Get(identity); m == nil || m.Node != r.env.Self() {
		return nil
	}
	if p := r.local[identity]; p != nil {
		return &p.localMember
	}
	if f := r.forwarded[identity]; f != nil && f.from.caller != nil {
		return &f.localMember
	}
	return nil
}

// transcribable returns the microphones that the whole room may hear. Agents publish their own transcriptions.
func (l *localMember) transcribable() (out []*track.Track) {
	m := l.member()
	if isAgentOrEgress(m.Info) {
		return nil
	}
	for _, info := range m.Info.Tracks {
		microphone := info.Type == livekit.TrackType_AUDIO && info.Source != livekit.TrackSource_SCREEN_SHARE_AUDIO
		allowed := disclosure.Allows(disclosure.Transcriber, disclosure.Item{Kind: disclosure.Media, From: m})
		if !allowed || !microphone || info.Muted || info.Encryption != livekit.Encryption_NONE {
			continue
		}
		if t := l.room.tracks.Local(relay.TrackID(info.Sid)); t != nil {
			out = append(out, t)
		}
	}
	return out
}
