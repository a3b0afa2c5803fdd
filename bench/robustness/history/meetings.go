package history

import (
	"fmt"
	"slices"
)

// Refused is the Reason of a page whose token was rejected when it reconnected.
const Refused = "refused"

// checkRecovery checks that every page that joined is connected, unless something other than a fault closed it.
func (c *checker) checkRecovery() {
	for _, v := range c.events[View] {
		if c.checked(Recovery); v.Error != "" {
			c.violated(Recovery, "%s: %s", v.Page, v.Error)
		}
	}
	for _, closed := range c.events[Closed] {
		if !c.justified(closed) {
			c.violated(Recovery, "%s was disconnected at %d: %s", closed.Page, closed.At, closed.Reason)
		}
	}
}

func (c *checker) justified(closed Event) bool {
	switch closed.Reason {
	case ByUser, "ROOM_DELETED": // see checkDeletions
		return true
	case "DUPLICATE_IDENTITY":
		opened := c.first(Opened, ofPage(closed.Page))
		return c.has(Opened, func(o Event) bool {
			return o.Identity == closed.Identity && o.Page != closed.Page &&
				(c.first(Closed, ofPage(o.Page)).At > opened.At || c.disrupted(opened.At, closed.At))
		})
	case "PARTICIPANT_REMOVED", Refused:
		return c.lockedOut(closed) || c.has(Call, func(call Event) bool { return call.Name == "RemoveParticipant" && call.Identity == closed.Identity })
	}
	return false
}

// present returns the pages that are in a room at the end.
func (c *checker) present(room string) (views []Event) {
	for _, v := range c.events[View] {
		if v.Room == room && v.Sid != "" {
			views = append(views, v)
		}
	}
	return views
}

// checkRosters compares the rosters of pages and nodes with what each page knows about itself.
func (c *checker) checkRosters() {
	for _, e := range slices.Concat(c.events[View], c.events[Listing]) {
		observer := e.Page + "@" + e.Node
		if e.Error != "" {
			if e.Kind == Listing {
				c.violated(Roster, "%s cannot list %s: %s", e.Node, e.Room, e.Error)
			}
			continue
		}
		c.checked(Roster)
		var listed, missing []string
		for _, p := range e.Participants {
			listed = append(listed, fmt.Sprint(p))
		}
		for _, v := range c.present(e.Room) {
			if i := slices.Index(listed, fmt.Sprint(v.self())); i >= 0 {
				listed = slices.Delete(listed, i, i+1)
			} else if !c.anonymousTo(e, v) {
				missing = append(missing, fmt.Sprint(v.self()))
			}
			if v.Identity == e.Identity && v.Page < e.Page {
				c.violated(Unique, "%s and %s are both in %s", v.Page, e.Page, e.Room)
			}
			if e.Kind == Listing && (v.RoomSid != e.RoomSid || v.Value != e.Value) {
				c.violated(Roster, "%s is in room %s %q, but %s lists %s %q", v.Page, v.RoomSid, v.Value, e.Node, e.RoomSid, e.Value)
			}
		}
		if len(listed)+len(missing) > 0 {
			c.violated(Roster, "%s wrongly lists %v and lacks %v", observer, listed, missing)
		}
	}
}

// checkMedia checks that each page plays exactly the tracks that the others send.
func (c *checker) checkMedia() {
	for _, v := range c.events[View] {
		c.checkPlayback(v, "audio", v.Hears, Participant.live)
		c.checkPlayback(v, "video", v.Sees, func(p Participant) bool { return len(p.Cameras) > 0 })
	}
}

func (c *checker) checkPlayback(v Event, kind string, playing []string, sends func(Participant) bool) {
	var want []string
	for _, o := range c.present(v.Room) {
		if o.Page != v.Page && sends(o.self()) && !v.sidelined() {
			want = append(want, o.Identity)
		}
	}
	slices.Sort(want)
	c.Counts["playback: "+kind+" tracks"] += len(want)
	if got := slices.Sorted(slices.Values(playing)); v.Error == "" && !slices.Equal(got, want) {
		c.violated(Playback, "%s plays the %s of %v, want %v", v.Page, kind, got, want)
	}
}
