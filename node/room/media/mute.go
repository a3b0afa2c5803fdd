package media

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/changelog"
	"maille/node/room/quirks"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A remote mute is a change in the session's history. It lasts until the publisher asks for the opposite, and is sent to
// the client after every resume until the client has confirmed it.

// muteRevertWindow is how long after a remote mute livekit-client may revert it by accident. This happens if the client
// sees the mute in its own participant update before it has applied the mute request. The revert arrives within a round
// trip, after which the client confirms the mute.
const muteRevertWindow = 2 * time.Second

// label identifies a track across a full reconnect, in which both its sid and its cid can change.
func label(t *livekit.TrackInfo) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", t.Type, t.Source, t.Name))
	return fmt.Sprintf("%x", sum[:6])
}

func (p *Publisher) all() []*publication {
	return slices.AppendSeq(p.inOrder(), maps.Values(p.pending))
}

func (p *Publisher) find(sid string) *publication {
	for _, pub := range p.all() {
		if pub.info.Sid == sid {
			return pub
		}
	}
	return nil
}

// remoteMute returns the remote mute or unmute that applies to a track, or nil.
func (p *Publisher) remoteMute(pub *publication) *roompb.Change {
	if c := changelog.Find(p.p.History(), roompb.Change_MUTE, pub.info.Sid); !c.GetReleased() {
		return c
	}
	return nil
}

func (p *Publisher) newMute(pub *publication, muted bool) *roompb.Change {
	return &roompb.Change{Field: roompb.Change_MUTE, Key: pub.info.Sid, On: muted, Session: p.p.Info().Sid, Label: label(pub.info)}
}

// MuteRemotely mutes or unmutes one of the publisher's tracks for the server API.
func (p *Publisher) MuteRemotely(sid string, muted bool) {
	pub := p.find(sid)
	c := p.newMute(pub, muted)
	c.Released = !muted && !pub.info.Muted // repeating this after a resume could undo the client's own mute
	p.requestMute(pub, muted)              // first, because clients revert a mute that they learn of from a participant update
	p.setMuted(pub, muted, muted)
	p.p.Record(c)
}

// Mute handles the publisher's own request. It returns false if there is no such track.
func (p *Publisher) Mute(sid string, muted bool) bool {
	pub := p.find(sid)
	if pub == nil {
		return false
	}
	pub.muteUnsure = false
	c := proto.CloneOf(p.remoteMute(pub))
	switch {
	case c == nil || c.Confirmed && c.On == muted:
		if pub.info.Muted != muted {
			p.setMuted(pub, muted, false)
			p.p.Changed()
			for _, v := range pub.variants { // after the change, which attaches the transcriber
				v.track.DeliverHeld()
			}
		}
	case c.On && !muted && !c.Confirmed && (!pub.known || p.tracks.node.Now().Sub(pub.mutedAt) < muteRevertWindow):
		p.p.Tell(&livekit.MuteTrackRequest{Sid: sid, Muted: true})
	default:
		c.Confirmed, c.Released = true, !c.On || !muted
		p.setMuted(pub, muted, !c.Released)
		p.p.Record(c)
	}
	return true
}

// MutedSids returns the sorted sids of the muted tracks. The result is never nil.
func (p *Publisher) MutedSids() []string {
	sids := []string{}
	for _, pub := range p.all() {
		if pub.info.Muted {
			sids = append(sids, pub.info.Sid)
		}
	}
	slices.Sort(sids)
	return sids
}

// AdoptMutes applies the mute states that a later owner of the session has acknowledged, by sid. The caller must call
// RestoreMutes afterwards, and report the change.
func (p *Publisher) AdoptMutes(states map[string]bool) {
	for _, pub := range p.all() {
		if muted, ok := states[pub.info.Sid]; ok && muted != pub.info.Muted {
			p.setMuted(pub, muted, false)
		}
	}
}

// doubtMute notes that the client has lost a socket, and perhaps a request to unmute that it will not repeat.
func (p *Publisher) doubtMute(pub *publication) {
	pub.muteUnsure = pub.info.Muted && p.p.Quirks().Has(quirks.LosesMutes)
	pub.soundsUnmuted() // forgets earlier audio, which the client may have muted again
}

func (pub *publication) soundsUnmuted() bool {
	return len(pub.variants) > 0 && pub.variants[0].gate != nil && pub.variants[0].gate.SoundsUnmuted()
}

// RecoverUnmutes unmutes the microphones that a client with quirks.LosesMutes has switched on while it had no working
// socket. Such a client sends only digital silence while it is muted. A remote mute ends only on request.
// RecoverUnmutes must be called periodically.
func (p *Publisher) RecoverUnmutes() {
	for _, pub := range p.published {
		if pub.muteUnsure && !p.remoteMute(pub).GetOn() && pub.soundsUnmuted() {
			p.Mute(pub.info.Sid, false)
		}
	}
}

func (p *Publisher) setMuted(pub *publication, muted, blocked bool) {
	unmuted := pub.info.Muted && !muted
	pub.info.Muted, pub.blocked = muted, blocked
	pub.silence(muted)
	if unmuted && pub.known && pub.qualityUpdate != nil {
		pub.qualitySent = true
		p.p.Tell(pub.qualityUpdate) // clients may have stopped their encodings while muted
	}
}

// requestMute asks the client to apply a remote mute. TellKnown repeats it if the client has not registered the track.
func (p *Publisher) requestMute(pub *publication, muted bool) {
	pub.mutedAt = p.tracks.node.Now()
	if pub.known {
		p.p.Tell(&livekit.MuteTrackRequest{Sid: pub.info.Sid, Muted: muted})
	}
}

// RestoreMutes applies the remote mutes in the history, and resends those that the client has not confirmed. After a
// resume it must be called before any participant update is sent, or the client would revert them.
func (p *Publisher) RestoreMutes() {
	for _, pub := range p.all() {
		p.restoreMute(pub)
	}
}

func (p *Publisher) restoreMute(pub *publication) {
	p.inheritMute(pub)
	if c := p.remoteMute(pub); c != nil {
		if !c.Confirmed {
			p.requestMute(pub, c.On)
		}
		p.setMuted(pub, c.On, c.On)
	}
}

func unconfirmed(c *roompb.Change) bool {
	return c.Field == roompb.Change_MUTE && c.On && !c.Confirmed && !c.Released
}

// inheritMute mutes a track that the client has published again after a full reconnect, if it missed the remote mute. A
// track that the client replaces within a session is its own choice.
func (p *Publisher) inheritMute(pub *publication) {
	h := p.p.History()
	for _, c := range h.GetChanges() {
		if !unconfirmed(c) || c.Label != label(pub.info) || p.find(c.Key) != nil || changelog.Find(h, c.Field, pub.info.Sid) != nil {
			continue
		}
		released := proto.CloneOf(c)
		released.Released = true
		switch {
		case c.Session != p.p.Info().Sid:
			changelog.Add(h, p.tracks.node.Now(), released, p.newMute(pub, true))
			p.requestMute(pub, true)
			p.setMuted(pub, true, true)
			p.p.Record()
		case !pub.resumed: // otherwise the muted track may be the next one in the sync_state
			p.p.Record(released)
		}
	}
}

// MissedMutes returns the labels of the tracks whose remote mute the client has not confirmed, for auth.Claims.Muted.
func MissedMutes(h *roompb.History) (labels []string) {
	for _, c := range h.Changes {
		if unconfirmed(c) && len(labels) < maxTracks {
			labels = append(labels, c.Label)
		}
	}
	return labels
}

// MutesOf returns the changes that mute the tracks with the given labels when they are published.
func MutesOf(labels []string) (out []*roompb.Change) {
	for i, l := range labels {
		out = append(out, &roompb.Change{Field: roompb.Change_MUTE, Key: fmt.Sprint(i), On: true, Label: l})
	}
	return out
}
