package clientview

import (
	"maps"
	"slices"

	"maille/proto/livekit"
)

// Client tracks the state that has been sent to one client. The zero value represents a client that has just joined,
// which assumes that no one is speaking, every video is playing and every track is permitted.
type Client struct {
	levels        map[string]float32             // audio levels of active speakers, by participant sid
	videos        map[string]livekit.StreamState // by track sid
	denied        map[string]permission          // by track sid
	qualitiesSent bool                           // the full list of connection qualities has been sent
	ownQuality    *livekit.ConnectionQuality     // nil until it is sent separately
	// unsure and levelsUnsure are true after a resume, when the client may hold state that is not recorded here.
	unsure, levelsUnsure bool
}

type permission uint8

const (
	allowed permission = iota
	denied
	unknown // the last update may have been lost
)

// Resumed records that the client may have missed earlier messages.
func (c *Client) Resumed() {
	for sid := range c.denied {
		c.denied[sid] = unknown
	}
	*c = Client{denied: c.denied, unsure: true, levelsUnsure: true}
}

// NeedsSilent reports whether the next call to Speakers must also include silent participants.
func (c *Client) NeedsSilent() bool { return c.levelsUnsure }

// Speakers returns the speaker changes since the last call, or nil if there are none. heard lists the speakers whose
// audio the client receives. Without levels, a speaker is only reported on starting and stopping.
func (c *Client) Speakers(heard []*livekit.SpeakerInfo, levels bool) *livekit.SpeakersChanged {
	if len(heard)+len(c.levels) == 0 {
		return nil
	}
	var out []*livekit.SpeakerInfo
	now := make(map[string]float32, len(heard))
	for _, s := range heard {
		before, sent := c.levels[s.Sid]
		delete(c.levels, s.Sid)
		if sent && s.Active && !levels {
			now[s.Sid] = before
			continue
		}
		if s.Level != before || !sent && c.levelsUnsure {
			out = append(out, s)
		}
		if s.Active {
			now[s.Sid] = s.Level
		}
	}
	for sid := range c.levels { // speakers that are no longer active
		out = append(out, &livekit.SpeakerInfo{Sid: sid})
	}
	c.levels, c.levelsUnsure = now, false
	if len(out) == 0 {
		return nil
	}
	slices.SortFunc(out, louder)
	return &livekit.SpeakersChanged{Speakers: out}
}

// Videos returns an update with the stream states that the client does not have yet, or nil if it is up to date.
func (c *Client) Videos(now ...*livekit.StreamStateInfo) *livekit.StreamStateUpdate {
	var out []*livekit.StreamStateInfo
	for _, s := range now {
		if before, sent := c.videos[s.TrackSid]; s.State == before && (sent || !c.unsure) {
			continue
		}
		if c.videos == nil {
			c.videos = make(map[string]livekit.StreamState)
		}
		c.videos[s.TrackSid] = s.State
		out = append(out, s)
	}
	if len(out) == 0 {
		return nil
	}
	return &livekit.StreamStateUpdate{StreamStates: out}
}

// Permission returns an update that tells the client whether it may subscribe to a requested track, or nil if the
// client is up to date.
func (c *Client) Permission(participant, track string, may bool) *livekit.SubscriptionPermissionUpdate {
	now := denied
	if may {
		now = allowed
	}
	if c.denied[track] == now {
		return nil
	}
	if c.denied == nil {
		c.denied = make(map[string]permission)
	}
	c.denied[track] = now
	return &livekit.SubscriptionPermissionUpdate{ParticipantSid: participant, TrackSid: track, Allowed: may}
}

// NeedsAllQualities reports whether the client must be sent every connection quality rather than the changed ones, and
// records that it has been.
func (c *Client) NeedsAllQualities() (needs bool) {
	needs, c.qualitiesSent = !c.qualitiesSent, true
	return needs
}

// OwnQuality reports whether the client must be sent its own quality, and records that it has been.
func (c *Client) OwnQuality(now livekit.ConnectionQuality) (changed bool) {
	if c.ownQuality != nil && *c.ownQuality == now {
		return false
	}
	c.ownQuality = &now
	return true
}

func (c *Client) Forget(published func(track string) bool) {
	maps.DeleteFunc(c.denied, func(sid string, _ permission) bool { return !published(sid) })
	maps.DeleteFunc(c.videos, func(sid string, _ livekit.StreamState) bool { return !published(sid) })
}
