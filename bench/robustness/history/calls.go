package history

import "slices"

func (c *checker) checkCalls() {
	for _, call := range c.events[Call] {
		if call.Error != "" || call.Name == Rename { // which has its own invariant
			continue
		}
		if call.Name == "UpdateRoomMetadata" {
			c.checkRoomMetadata(call)
		} else if joined := c.first(Joined, ofSession(call.Sid)); joined.At != Forever {
			c.checkParticipantCall(call, joined.Page)
		}
	}
}

func (c *checker) checkParticipantCall(call Event, page string) {
	v := c.first(View, ofPage(page))
	open, exemption := v.At != Forever, ""
	if !open && call.Name != "RemoveParticipant" {
		return
	}
	undone := false
	switch call.Name {
	case "RemoveParticipant":
		undone = open
	case "MoveParticipant":
		undone = v.Room != call.Value
	case "UpdateParticipant":
		undone = !c.explains(call, v.self().State[call.Key])
	case "MutePublishedTrack":
		undone = v.self().live() && !c.has(Unmuted, func(u Event) bool { return u.Page == page && u.At >= call.Since-transitTime })
	}
	missedMute := undone && call.Name == "MutePublishedTrack" && c.outageAfter(call.Since)
	if (missedMute || c.doubleFault(call.Since, Forever)) && !c.holderSurvives(call) {
		exemption = "every node that held the change failed"
	}
	if c.applies(Acknowledged, exemption) && undone {
		c.violated(Acknowledged, "%s %s%s %q at %d is undone: %s is in %s as %v", call.Name, call.Track, call.Key, call.Value, call.At, page, v.Room, v.self())
	}
}

// outageAfter reports whether all nodes were down together, as a single server is during any restart.
func (c *checker) outageAfter(since Time) bool {
	isDown := func(f Event) bool { return f.Name == Down || f.Name == Stopping }
	return c.has(Fault, func(last Event) bool {
		return isDown(last) && last.At >= since && !c.has(Listing, func(l Event) bool {
			return !c.has(Fault, func(f Event) bool {
				return isDown(f) && f.Node == l.Node && f.disrupts(last.At, last.At)
			})
		})
	})
}

// holderSurvives reports whether a node received a call's change and kept its memory until the end. The session's owner
// sends the change to all nodes that it can reach.
func (c *checker) holderSurvives(call Event) bool {
	var owner Event
	for _, e := range slices.Concat(c.events[Joined], c.events[Resumed]) {
		if e.Sid == call.Sid && e.At <= call.At {
			owner = e
		}
	}
	return c.has(Listing, func(l Event) bool {
		return !c.has(Fault, func(f Event) bool {
			switch f.Name {
			case Down, Stopping:
				return f.Node == l.Node && f.disrupts(call.Since, Forever)
			case Unreachable:
				between := func(node string) bool { return node == l.Node || node == owner.Node }
				return l.Node != owner.Node && f.disrupts(call.Since, call.At) && between(f.Node) && (f.Peer == "" || between(f.Peer))
			}
			return f.Reason == "add-node" && f.Node == l.Node && f.At+relinkTime >= call.Since
		})
	})
}

// explains reports whether value was set by an acknowledged call, or by one that may have taken effect after it.
func (c *checker) explains(call Event, value string) bool {
	return c.has(Call, func(o Event) bool {
		if o.Name != call.Name || o.Identity != call.Identity || o.Key != call.Key || o.Value != value {
			return false
		}
		// Clocks order the calls on different sides of a partition.
		byClock := call.Identity != "" && c.disrupted(o.Since, call.At) && c.has(Fault, func(f Event) bool { return f.Name == Skewed })
		return o.Error != "" || o.At >= call.Since || byClock
	})
}

func (c *checker) checkRoomMetadata(call Event) {
	for _, l := range c.events[Listing] {
		if l.RoomSid == call.RoomSid && c.applies(Acknowledged, "") && !c.explains(call, l.Value) {
			c.violated(Acknowledged, "room metadata %q, set at %d, is %q on %s", call.Value, call.At, l.Value, l.Node)
		}
	}
}

func (c *checker) checkDeletions() {
	for _, call := range c.events[Call] {
		if call.Name != "DeleteRoom" || call.Error != "" {
			continue
		}
		for _, j := range c.events[Joined] {
			if j.Room != call.Room || j.At+transitTime > call.Since {
				continue
			}
			exemption := ""
			committed := c.has(Webhook, func(w Event) bool { return w.Name == "room_started" && w.RoomSid == j.RoomSid && w.At <= call.Since })
			if opened := c.first(Joined, func(e Event) bool { return e.RoomSid == j.RoomSid }); !committed && c.disrupted(opened.Since, opened.At) {
				exemption = "provisional room"
			}
			if !c.applies(Deletion, exemption) {
				continue
			}
			if c.has(Listing, func(l Event) bool { return l.RoomSid == j.RoomSid }) {
				c.violated(Deletion, "%s was deleted at %d but is listed", j.RoomSid, call.At)
			} else if c.first(View, ofPage(j.Page)).Room == call.Room {
				c.violated(Deletion, "%s is still in %s, which was deleted at %d", j.Page, call.Room, call.At)
			}
		}
	}
	for _, closed := range c.events[Closed] {
		opened := c.first(Opened, ofPage(closed.Page))
		if closed.Reason == "ROOM_DELETED" && !c.has(Call, func(call Event) bool {
			return call.Name == "DeleteRoom" && call.Since <= closed.At && (call.Error != "" || call.At > opened.At || c.disrupted(call.Since, call.At))
		}) {
			c.violated(Deletion, "%s was told ROOM_DELETED, but no room was deleted after it opened at %d", closed.Page, opened.At)
		}
	}
}
