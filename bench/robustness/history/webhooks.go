package history

import (
	"maps"
	"slices"
)

// reported is what a backend concludes from the webhooks about one session.
type reported struct {
	present bool
	reason  string // of the last participant_left
	tracks  map[string]bool
}

// replayWebhooks applies the webhooks in order of arrival, without repeated IDs. Both results are keyed by sid.
func (c *checker) replayWebhooks() (sessions map[string]*reported, rooms map[string]bool) {
	sessions, rooms = make(map[string]*reported), make(map[string]bool)
	seen := make(map[string]bool)
	for _, w := range c.events[Webhook] {
		if seen[w.ID] {
			continue
		}
		seen[w.ID] = true
		c.checked(Webhooks)
		s, inOrder := sessions[w.Sid], true
		switch w.Name {
		case "room_started", "room_finished":
			started := w.Name == "room_started"
			inOrder, rooms[w.RoomSid] = rooms[w.RoomSid] != started, started
		case "participant_joined":
			inOrder, sessions[w.Sid] = s == nil || !s.present, &reported{present: true, tracks: make(map[string]bool)}
		case "participant_left":
			if inOrder = s != nil && s.present; inOrder {
				s.present, s.reason = false, w.Reason
			}
		case "track_published":
			if inOrder = s != nil; inOrder {
				s.tracks[w.Track] = true
			}
		case "track_unpublished":
			if inOrder = s != nil; inOrder {
				delete(s.tracks, w.Track)
			}
		}
		if !inOrder {
			c.violated(Webhooks, "%s of %s %s in %s is out of order at %d", w.Name, w.Identity, w.Sid, w.RoomSid, w.At)
		}
	}
	return sessions, rooms
}

func (c *checker) checkWebhooks() {
	sessions, rooms := c.replayWebhooks()
	for _, v := range c.events[View] {
		switch s, want := sessions[v.Sid], v.self().tracks(); {
		case v.Error != "":
		case s != nil && !s.present && s.reason == "SERVER_SHUTDOWN" && c.ownerRemovedWhileCutOff(v.Sid):
			c.applies(Webhooks, "reported by a node that was removed behind a partition")
		case s == nil || !s.present:
			c.violated(Webhooks, "%s (%s) is present but reported absent", v.Page, v.Sid)
		case !slices.Equal(slices.Sorted(maps.Keys(s.tracks)), want):
			c.violated(Webhooks, "%s (%s) publishes %v but is reported with %v", v.Page, v.Sid, want, s.tracks)
		case !rooms[v.RoomSid]:
			c.violated(Webhooks, "room %s of %s is not reported as started", v.RoomSid, v.Page)
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(sessions)) {
		if sessions[sid].present && !c.has(View, ofSession(sid)) {
			c.violated(Webhooks, "no participant_left for %s (%s)", c.first(Joined, ofSession(sid)).Page, sid)
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(rooms)) {
		if rooms[sid] && !c.has(Listing, func(l Event) bool { return l.RoomSid == sid || l.Error != "" }) {
			c.violated(Webhooks, "no room_finished for %s", sid)
		}
	}
	for _, call := range c.events[Call] {
		s := sessions[call.Sid]
		moved := call.Name == "MoveParticipant" && call.Error == "" && c.first(Ended, ofSession(call.Sid)).At >= call.At
		if moved && s != nil && !s.present && s.reason != "MIGRATION" && !c.disrupted(call.Since, call.At) {
			c.violated(Webhooks, "the move of %s (%s) is reported as %s", call.Identity, call.Sid, s.reason)
		}
	}
}

// ownerRemovedWhileCutOff reports whether a node of a session stopped for good during a partition. Only that node knows
// that it has reported the session's end, so no other can correct the report.
func (c *checker) ownerRemovedWhileCutOff(sid string) bool {
	return c.has(Fault, func(stop Event) bool {
		served := func(e Event) bool { return e.Sid == sid && e.Node == stop.Node }
		cutOff := func(f Event) bool {
			return f.Name == Unreachable && f.Node == stop.Node && f.At <= stop.Until && stop.At <= f.Until
		}
		return stop.Reason == "remove-node" && (c.has(Joined, served) || c.has(Resumed, served)) && c.has(Fault, cutOff)
	})
}
