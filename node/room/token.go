package room

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"maille/node/auth"
	"maille/node/room/media"
	"maille/proto/livekit"
)

// sessionToken keeps a client's token in step with its session, so that any node can resume it.
type sessionToken struct {
	participant *Participant

	tracks []string // track sids in the latest token
	muted  []string // those of them that are muted
	codecs []byte   // track codecs in the latest token
	layout string   // see auth.Session.Layout
	// dataTracks, dataChoices and videoLimits are those of the latest token.
	dataTracks  []string
	dataChoices map[string]int64
	videoLimits map[string]auth.VideoLimit
	// unchecked is true if a request, an event or an update may have changed the tracks since check ran.
	unchecked bool
}

// forRoom returns a token that takes the participant's current state to another room.
func (st *sessionToken) forRoom(room string) string {
	p := st.participant
	c := p.Current()
	c.Session, c.Job, c.RoomConfig, c.RoomPreset = nil, nil, nil, ""
	c.Video, c.Moved, c.Muted = c.Video.MovedTo(room), true, media.MissedMutes(p.history)
	if regions := p.room.regions(); len(regions) > 0 {
		c.LimitRegions(strings.Join(regions, ","))
	}
	return p.room.env.Token(c)
}

// sessionTracks returns the Tracks and Codecs fields for auth.Session. During a takeover, it returns the values from
// the client's previous token until the client has sent its own state, so that the client can still resume on a third
// node.
func (st *sessionToken) sessionTracks() (sids []string, codecs []byte) {
	p := st.participant
	if a := p.takeover; a != nil && !a.synced {
		return slices.Sorted(maps.Keys(a.tracks)), a.codecs
	}
	return p.publisher.Sids(), p.publisher.SessionCodecs()
}

// sessionDataTracks is like sessionTracks for auth.Session.DataTracks.
func (st *sessionToken) sessionDataTracks() (sids []string) {
	p := st.participant
	if a := p.takeover; a != nil && !a.synced {
		return a.dataTracks
	}
	for _, t := range p.data.Tracks() {
		sids = append(sids, t.Sid)
	}
	return sids
}

// check sends a new token if the client's tracks, mutes, data track subscriptions or video limits have changed since
// its latest one was issued.
func (st *sessionToken) check() {
	st.unchecked = false
	sids, codecs := st.sessionTracks()
	if !slices.Equal(sids, st.tracks) || !bytes.Equal(codecs, st.codecs) || !slices.Equal(st.sessionMutes(), st.muted) ||
		!slices.Equal(st.sessionDataTracks(), st.dataTracks) ||
		!maps.Equal(st.participant.data.Choices(), st.dataChoices) ||
		!maps.Equal(st.participant.subscriber.VideoLimits(), st.videoLimits) {
		st.refresh()
	}
}

func (st *sessionToken) refresh() {
	p := st.participant
	c := p.Current()
	st.tracks, st.muted, st.codecs = c.Session.Tracks, c.Session.MutedTracks, c.Session.Codecs
	st.dataTracks, st.dataChoices, st.videoLimits = c.Session.DataTracks, c.Session.DataChoices, c.Session.VideoLimits
	p.write(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: p.room.env.Token(c)}})
}
