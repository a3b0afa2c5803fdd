package browser

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"maille/proto/livekit"
)

// publicationTimeout is how long the SDK keeps a track that its participant does not list yet: 20 attempts, 150 ms apart.
const publicationTimeout = 3 * time.Second

// remoteTrack is what an m-line receives. The browser reports it to the SDK once, when the m-line's stream ID changes. A track
// that the SDK has dropped therefore stays dead, although its packets still arrive.
type remoteTrack struct {
	stream  string // "participant sid|track sid"; empty if the m-line is inactive
	ssrc    uint32
	state   trackState
	addedAt time.Time
	listed  bool // the roster had the track after the last update

	sender   string // the identity in the last packet that was decoded
	frame    uint16 // its number
	playedAt time.Time
}

type trackState int

const (
	dropped  trackState = iota
	deferred            // until the room is connected
	unlisted            // see publicationTimeout
	attached
)

// readTracks fires the track events of the current answer.
func (c *peer) readTracks() {
	const beforeMedia = 2 // the session part and the data channels
	for i, text := range strings.Split(c.answer.Sdp, "\nm=")[beforeMedia:] {
		t, stream := &c.sections[i].receives, ""
		if strings.Contains(text, "\na=sendonly") {
			stream, _, _ = strings.Cut(attribute(text, "msid"), " ")
		}
		if stream != t.stream {
			*t = remoteTrack{stream: stream, state: deferred}
		}
		_, _ = fmt.Sscan(attribute(text, "ssrc"), &t.ssrc) // an inactive m-line has none
	}
	c.followRoster()
}

// followRoster attaches and drops tracks as the SDK's Room.onTrackAdded and RemoteParticipant.updateInfo do.
func (c *peer) followRoster() {
	for _, s := range c.sections {
		t := &s.receives
		present, listed := c.page.lists(t.stream)
		switch {
		case t.listed && !listed:
			t.state = dropped
		case t.state == deferred && c.established:
			t.state, t.addedAt = unlisted, time.Now()
		}
		switch t.listed = listed; {
		case t.state != unlisted:
		case !present || time.Since(t.addedAt) > publicationTimeout:
			t.state = dropped
		case listed:
			t.state = attached
		}
	}
}

// lists reports whether the roster has the participant and the track of a stream ID.
func (p *Page) lists(stream string) (participant, track bool) {
	owner, sid, _ := strings.Cut(stream, "|")
	for _, info := range p.others {
		if info.Sid == owner {
			return true, slices.ContainsFunc(info.Tracks, func(t *livekit.TrackInfo) bool { return t.Sid == sid })
		}
	}
	return false, false
}

// establish is called when the room's state becomes Connected after a join.
func (c *peer) establish() {
	c.established = true
	c.followRoster()
}

// playing returns the identities whom the user hears or sees.
func (c *peer) playing(kind livekit.TrackType) (identities []string) {
	for _, s := range c.sections {
		if t := s.receives; s.kind == kind && t.state == attached && time.Since(t.playedAt) <= 2*tickInterval {
			identities = append(identities, t.sender)
		}
	}
	return identities
}
