package data

import (
	"maps"
	"slices"

	"maille/proto/livekit"
)

// Forwardable is a data track that another room on this node can publish too. It may be passed between the rooms'
// loops.
type Forwardable struct{ track *dataTrack }

// Forwardable returns the client's data tracks.
func (c *Client) Forwardable() (out []Forwardable) {
	for _, handle := range slices.Sorted(maps.Keys(c.published)) {
		out = append(out, Forwardable{c.published[handle]})
	}
	return out
}

// Forward replaces the data tracks of a forwarded participant, and returns their descriptions for its next report. The
// tracks keep their sids, because each room routes its own packets.
func (h *Hub) Forward(identity string, list []Forwardable) (infos []*livekit.DataTrackInfo) {
	before, now := h.forwarded[identity], make(map[*dataTrack]*dataTrack)
	for _, f := range list {
		own := before[f.track]
		if own == nil {
			own = &dataTrack{hub: h, info: f.track.info}
			f.track.changeCopies(func(copies []*dataTrack) []*dataTrack { return append(copies, own) })
		}
		now[f.track], infos = own, append(infos, own.info)
	}
	for source, own := range before {
		if now[source] == nil {
			source.changeCopies(func(copies []*dataTrack) []*dataTrack {
				return slices.DeleteFunc(copies, func(t *dataTrack) bool { return t == own })
			})
		}
	}
	if h.forwarded[identity] = now; len(now) == 0 {
		delete(h.forwarded, identity)
	}
	return infos
}

// changeCopies replaces t.copies. The loops of several rooms can call it concurrently.
func (t *dataTrack) changeCopies(change func([]*dataTrack) []*dataTrack) {
	for {
		old := t.copies.Load()
		var copies []*dataTrack
		if old != nil {
			copies = slices.Clone(*old)
		}
		if t.copies.CompareAndSwap(old, new(change(copies))) {
			return
		}
	}
}
