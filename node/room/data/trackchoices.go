package data

import (
	"maps"

	"maille/node/room/media"
)

// No SDK repeats its data track subscriptions when it resumes, so the client's token carries them to its next node.

const (
	// AllTracks is the key in Choices that stands for every data track in the room.
	AllTracks = "*"
	// unsubscribed is the value in Choices for a track that an automatic subscriber has declined.
	unsubscribed = -1
	// tokenChoicesLimit keeps the choices within about 2 kB of the token, which is part of a URL.
	tokenChoicesLimit = 64
	// aliasSuffix marks the result of Alias. No real sid has a dot.
	aliasSuffix = ".alias"
)

// Choices returns the subscriptions that differ from the client's default: the frame rate limit by sid, which is 0 for
// none. Too many are summarised as AllTracks. The result is never nil.
func (c *Client) Choices() map[string]int64 {
	out, automatic := make(map[string]int64), c.p.Join().AutoSubscribeData
	for sid, w := range c.choices {
		switch {
		case w.subscribe && (!automatic || w.fps > 0):
			out[sid] = int64(w.fps)
		case !w.subscribe && automatic:
			out[sid] = unsubscribed
		}
	}
	if len(out) > tokenChoicesLimit {
		current := c.hub.trackSids()
		maps.DeleteFunc(out, func(sid string, _ int64) bool { return !current[sid] })
	}
	if len(out) > tokenChoicesLimit {
		return map[string]int64{AllTracks: 0}
	}
	return out
}

// RestoreChoices applies the Choices of the client's previous node. They take effect with the next Update.
func (c *Client) RestoreChoices(choices map[string]int64) {
	if _, all := choices[AllTracks]; all {
		choices = make(map[string]int64)
		for sid := range c.hub.trackSids() {
			choices[sid] = 0
		}
	}
	for sid, fps := range choices {
		if media.MayChoose(c.hub.node, c.choices, sid) {
			c.choices[sid] = choice{subscribe: fps != unsubscribed, fps: uint32(max(fps, 0))}
		}
	}
}

// Alias returns a temporary sid for a track that the client does not receive, and otherwise sid itself. Choose ignores
// requests for it. See quirks.LosesDataRequests.
func (c *Client) Alias(sid string) string {
	if c.subs[sid] != nil {
		return sid
	}
	return sid + aliasSuffix
}

// trackSids returns the sids of the room's data tracks.
func (h *Hub) trackSids() map[string]bool {
	sids := make(map[string]bool)
	for _, m := range h.roster.Publishers() {
		for _, t := range m.Info.DataTracks {
			sids[t.Sid] = true
		}
	}
	return sids
}
