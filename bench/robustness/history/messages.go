package history

import "slices"

const (
	// joinTolerance is the uncertainty about whether a message or a join came first, when they reach different nodes.
	joinTolerance = Second
	// failoverTime is how long a client can take to resume, if one attempt runs into the SDK's 15 s timeout.
	failoverTime = 25 * Second
	// deferTime is how long the SDK defers messages after a resume.
	deferTime = 2*Second + transitTime
)

// messages returns the Sent events, and the SendData calls in the same form with an empty Sid.
func (c *checker) messages() []Event {
	all := slices.Clone(c.events[Sent])
	for _, call := range c.events[Call] {
		if call.Name == "SendData" {
			call.At, call.Until = call.Since, call.At
			all = append(all, call)
		}
	}
	return all
}

func (c *checker) checkMessages() {
	type pair struct{ receiver, other string }
	messages, sent := c.messages(), make(map[string]Event)
	for _, m := range messages {
		sent[m.ID] = m
	}
	received, latest := make(map[pair]bool), make(map[pair]Event)
	for _, r := range c.events[Received] {
		m := sent[r.ID]
		c.checked(Order)
		if received[pair{r.Sid, r.ID}] {
			c.violated(Order, "%s received %s twice", r.Page, r.ID)
		} else if before, ok := latest[pair{r.Sid, m.Sid}]; ok && c.precedes(m, before) {
			c.violated(Order, "%s received %s after %s", r.Page, r.ID, before.ID)
		}
		received[pair{r.Sid, r.ID}], latest[pair{r.Sid, m.Sid}] = true, m

		c.checked(Privacy)
		if joined := c.first(Joined, ofSession(r.Sid)); m.Room != r.Room || c.acceptedBy(m)+joinTolerance < joined.Since {
			c.violated(Privacy, "%s joined %s at %d and received %s, sent to %s at %d", r.Page, r.Room, joined.Since, r.ID, m.Room, m.At)
		}
	}
	for _, v := range c.events[View] {
		joined := c.first(Joined, ofSession(v.Sid))
		var lost []string
		for _, m := range messages {
			due := m.Room == v.Room && m.Identity != v.Identity && m.Error == "" && m.At > joined.At+joinTolerance
			switch {
			case !due:
			case received[pair{v.Sid, m.ID}]:
				c.checked(Delivery)
			case c.mayMiss(v, m):
			case c.applies(Delivery, c.lossExemption(m, joined)): // the totals count only lost messages as exempt
				lost = append(lost, m.ID)
			}
		}
		if len(lost) > 0 {
			c.violated(Delivery, "%s never received %v, the first sent at %d", v.Page, lost, sent[lost[0]].At)
		}
	}
}

// precedes reports whether message a must arrive before message b of the same sender.
func (c *checker) precedes(a, b Event) bool {
	if a.Kind == Call {
		return a.Error == "" && a.Until < b.At && !c.disrupted(a.At, b.Until)
	}
	return a.Seq < b.Seq
}

// acceptedBy returns the latest time at which a message can first have reached a node in order.
func (c *checker) acceptedBy(m Event) Time {
	if m.Kind == Call {
		if m.Error != "" {
			return Forever
		}
		return m.Until
	}
	at := m.At
	for _, t := range c.events[Transmitted] {
		if t.ID != m.ID {
			continue
		}
		if !c.endangered(t) && !c.overtakes(m, t.At) {
			return t.At
		}
		at = Forever // SCTP or the SDK retransmits it
	}
	return at
}

// overtakes reports whether the SDK still deferred a recent predecessor of a message at the given time. The node then
// holds the message back until the SDK resends both.
func (c *checker) overtakes(m Event, at Time) bool {
	transmitted := make(map[string]bool)
	for _, t := range c.events[Transmitted] {
		if t.Sid == m.Sid && t.At <= at {
			transmitted[t.ID] = true
		}
	}
	return c.has(Sent, func(p Event) bool {
		return p.Sid == m.Sid && p.Seq < m.Seq && p.At >= at-failoverTime && !transmitted[p.ID]
	})
}

// endangered reports whether a fault can have kept a transmitted message from reaching two nodes, or from reaching
// the sender's next node ahead of its successors.
func (c *checker) endangered(t Event) bool {
	if c.first(Aborted, ofSession(t.Sid)).At <= t.At {
		return true
	}
	attached := c.first(Joined, ofSession(t.Sid)).At
	for _, r := range c.events[Resumed] {
		if r.Sid == t.Sid && r.Node == t.Node && r.At <= t.At {
			attached = r.At
		}
	}
	return c.has(Fault, func(f Event) bool {
		switch {
		case f.At > t.At+transitTime:
			return false
		case f.Name == Offline: // SCTP's backoff can double the outage
			return f.Identity == t.Identity && t.At <= 2*f.Until-f.At+Second
		case f.Name == Blocked:
			return f.Node == t.Node && t.At <= 2*f.Until-f.At+Second
		case f.Node != t.Node && f.Peer != t.Node:
			return f.Name == Unreachable && f.disrupts(t.At, Forever) && c.has(Resumed, func(r Event) bool {
				return r.Sid == t.Sid && r.Node == f.Node && r.At >= t.At-transitTime && f.disrupts(r.At, r.At)
			})
		}
		return f.disrupts(t.At, Forever) || f.Name == Down && f.At >= attached
	})
}

// lossExemption returns why a message need not reach the session that started with the given event, or "".
func (c *checker) lossExemption(m, receiver Event) string {
	if why := c.sendExemption(m, receiver); why != "" {
		return why
	}
	if c.crossedPartition(receiver.Sid, m.At) || c.crossedPartition(m.Sid, m.At) {
		return "takeover across a partition"
	}
	back := c.first(Resumed, func(r Event) bool { return r.Sid == receiver.Sid && r.At+transitTime >= m.At })
	if back.At != Forever && back.Seq == 0 && c.doubleFault(receiver.At, m.At) {
		return "no node knows when the receiver joined"
	}
	return ""
}

// sendExemption returns why the nodes of the receiver's room may not hold a message, or "".
func (c *checker) sendExemption(m, receiver Event) string {
	if m.Kind == Call {
		if c.missedDeletion(m, receiver) {
			return "sent to a deleted room behind a partition"
		}
		if c.doubleFault(m.At, m.At+failoverTime) {
			return "double fault"
		}
		return ""
	}
	ended := c.first(Ended, ofSession(m.Sid)).At
	transmitted, safe, last := false, false, m.At
	for _, t := range c.events[Transmitted] {
		if t.ID == m.ID {
			stayed := ended == Forever && c.keptNode(t) &&
				!c.has(Fault, func(f Event) bool { return f.Node == t.Node && (f.Name == Down || f.Name == Stopping) })
			transmitted, safe, last = true, safe || stayed || !c.endangered(t), t.At
		}
	}
	switch {
	case ended != Forever && (!transmitted || ended < last+Second || c.overtakes(m, last) || c.unheardEnd(m, ended)):
		return "the sender's session ended"
	case !transmitted && m.Seq == 1:
		return "the SDK cannot resend its first message"
	case !transmitted && c.unknownSender(m):
		return "takeover across a partition"
	case transmitted && !safe:
		return "written to a failed connection"
	case m.RoomSid != receiver.RoomSid && c.disrupted(m.At, m.At):
		return "provisional room"
	case !c.has(Fault, func(f Event) bool { return f.Name != Skewed && f.At <= last+Second }):
		return "" // delivered before the first fault
	case c.doubleFault(m.At, last+failoverTime), !transmitted && c.doubleFault(m.At-failoverTime, m.At):
		return "double fault"
	}
	return ""
}

// keptNode reports whether the sender was on the node to which it transmitted a message, and never left it afterwards.
func (c *checker) keptNode(t Event) bool {
	node := c.first(Joined, ofSession(t.Sid)).Node
	for _, r := range c.events[Resumed] {
		switch {
		case r.Sid != t.Sid:
		case r.At < t.At:
			node = r.Node
		case r.Node != t.Node:
			return false
		}
	}
	return node == t.Node
}

// missedDeletion reports whether a SendData call went to a node that has been cut off since the predecessor of the
// receiver's room was deleted. That node knows only the deleted room.
func (c *checker) missedDeletion(m, receiver Event) bool {
	return c.has(Call, func(d Event) bool {
		return d.Name == "DeleteRoom" && d.Room == m.Room && d.Since < receiver.At && c.has(Fault, func(f Event) bool {
			return f.Name == Unreachable && (f.Node == m.Node || f.Peer == m.Node) && f.disrupts(m.At, d.At)
		})
	})
}

// unknownSender reports whether the SDK deferred a message while it moved away from a node that had been cut off since
// the session joined. The next node has no record of the session, and so requests no resend.
func (c *checker) unknownSender(m Event) bool {
	joined := c.first(Joined, ofSession(m.Sid))
	r := c.first(Resumed, func(r Event) bool { return r.Sid == m.Sid && m.At <= r.At+deferTime })
	return r.At != Forever && r.Seq == 0 && r.Node != joined.Node && c.has(Fault, func(f Event) bool {
		return f.Name == Unreachable && (f.Node == joined.Node || f.Peer == joined.Node) && f.disrupts(r.At, joined.At)
	})
}

// crossedPartition reports whether a session moved to a node that was cut off both then and when a message was sent. That
// node knows neither what the session has sent nor what it has received.
func (c *checker) crossedPartition(sid string, sent Time) bool {
	node := c.first(Joined, ofSession(sid)).Node
	for _, r := range c.events[Resumed] {
		if r.Sid != sid || r.Node == node {
			continue
		}
		if node = r.Node; sent <= r.At+deferTime && c.has(Fault, func(f Event) bool {
			return f.Name == Unreachable && (f.Node == node || f.Peer == node) && f.At <= min(sent+transitTime, r.At) && r.At <= f.Until+Second
		}) {
			return true
		}
	}
	return false
}

// unheardEnd reports whether the server may have ended the sender's session before the sender learned of it.
func (c *checker) unheardEnd(m Event, ended Time) bool {
	joined := c.first(Joined, ofSession(m.Sid))
	return c.has(Opened, func(o Event) bool { return o.Identity == m.Identity && o.At > joined.Since && o.At < ended }) ||
		c.has(Call, func(call Event) bool {
			sendsAway := slices.Contains([]string{"RemoveParticipant", "MoveParticipant", SendToGroup}, call.Name)
			ends := call.Name == "DeleteRoom" || call.Identity == m.Identity && sendsAway
			return ends && call.Since < ended
		})
}
