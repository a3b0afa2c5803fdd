package history

import (
	"slices"
	"strings"
)

// Values of Event.Name, for the requests with which a participant changes their own mode or name.
const (
	SitAtTable = "SitAtTable" // Identity becomes a companion
	Rename     = "Rename"     // the guest Identity takes the name Value, which is their first one and a second word
)

// Accepted is the Reason of a SendToGroup with which a companion accepts their invitation.
const Accepted = "accepted"

// Keys of Participant.State, besides PrivateChat.
const OwnName, Companion, Sidelined = "name", "companion", "sidelined"

func (c *checker) checkPrivateChat(s Event) {
	allowed, known := s.Entries[PrivateChat]
	for _, v := range c.events[View] {
		shown := v.self().State[PrivateChat]
		if known && v.Error == "" && c.applies(Controls, "") && shown != allowed {
			c.violated(Controls, "%s may chat privately: %s; %s says: %s", v.Page, shown, s.Node, allowed)
		}
	}
}

// mayBeInvited reports whether a SendToGroup may only have invited its participant, who sits in the meeting room.
func (c *checker) mayBeInvited(call Event) bool {
	later := func(o Event) bool {
		return o.Name == SendToGroup && o.Identity == call.Identity && o.Reason != Accepted && o.At >= call.Since
	}
	return c.has(Call, func(o Event) bool { return o.Name == SitAtTable && o.Identity == call.Identity }) &&
		c.has(Call, later)
}

// sidelined reports whether a View is of a companion who has stayed behind, and must receive nothing.
func (e Event) sidelined() bool { return e.self().State[Sidelined] == "true" }

// checkSidelined compares the pages with the invitations that a node knows of.
func (c *checker) checkSidelined(s Event) {
	for _, v := range c.events[View] {
		invited, known := s.Entries["invited/"+v.Identity]
		if known && v.Error == "" && c.applies(Companions, "") && v.sidelined() != (invited != "") {
			c.violated(Companions, "%s is sidelined: %t, but %s invites it to %q", v.Page, v.sidelined(), s.Node, invited)
		}
	}
}

// mayMiss reports whether a View may have been sidelined when a message was sent, or when a fault let it through.
func (c *checker) mayMiss(v, m Event) bool {
	satDown := c.has(Call, func(o Event) bool { return o.Name == SitAtTable && o.Identity == v.Identity })
	return satDown && GroupNumber(v.Room) == "" && c.has(Call, func(o Event) bool {
		return o.Name == SendToGroup && o.Identity == v.Identity &&
			(v.sidelined() || m.At <= o.At+transitTime || c.disrupted(o.Since, m.At))
	})
}

// checkCompanion requires the question only from a node that the choice must have reached.
func (c *checker) checkCompanion(call, s Event) {
	for _, v := range c.events[View] {
		shown := v.self().State[Companion]
		if v.Identity == call.Identity && v.Error == "" && c.applies(Companions, "") && shown == "" {
			c.violated(Companions, "%s became a companion at %d, but %s is none", call.Identity, call.At, v.Page)
		}
	}
	mayMove := c.has(Call, func(o Event) bool {
		unaware := o.Since < call.At+transitTime || o.Node != call.Node && c.disrupted(call.Since, call.At+transitTime)
		return o.Name == SendToGroup && o.Identity == call.Identity && (o.Reason == Accepted || unaware)
	})
	room, known := s.Entries["room/"+call.Identity]
	if known && !mayMove && c.applies(Companions, "") && GroupNumber(room) != "" {
		c.violated(Companions, "%s became a companion at %d, but belongs in %s on %s", call.Identity, call.At, room,
			s.Node)
	}
}

// checkRename ends with the page, because the simulation's next one joins under the first name.
func (c *checker) checkRename(call, s Event) {
	listed := strings.Split(s.Entries["names/"+call.Identity], ",")
	if !c.disrupted(call.Since, call.At+transitTime) && c.applies(Names, "") && !slices.Contains(listed, call.Value) {
		c.violated(Names, "%s lists %q, without %q of %d", s.Node, listed, call.Value, call.At)
	}
	joined := c.first(Joined, ofSession(call.Sid))
	v := c.first(View, ofPage(joined.Page))
	if joined.At == Forever || v.At == Forever || v.Error != "" {
		return
	}
	name, marked := strings.CutSuffix(v.self().State[OwnName], " (guest)")
	undone, exemption := !marked || !c.explains(call, name), ""
	if undone && (c.doubleFault(call.Since, Forever) || c.outageAfter(call.Since)) && !c.holderSurvives(call) {
		exemption = "every node that held the change failed"
	}
	if c.applies(Names, exemption) && undone {
		c.violated(Names, "%s became %q at %d, but is %q", v.Page, call.Value, call.At, v.self().State[OwnName])
	}
}

// checkListedNames checks that the attendance list has no second word that its participant has not asked for.
func (c *checker) checkListedNames(s Event) {
	for key, listed := range s.Entries {
		identity, isList := strings.CutPrefix(key, "names/")
		for name := range strings.SplitSeq(listed, ",") {
			asked := func(o Event) bool { return o.Name == Rename && o.Identity == identity && o.Value == name }
			if isList && strings.Contains(name, " ") && !c.has(Call, asked) {
				c.violated(Names, "%s lists %s as %q", s.Node, identity, name)
			}
		}
	}
}
