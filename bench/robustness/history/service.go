package history

import (
	"fmt"
	"strings"
)

// Toggle is the Name of a host's Call that sets one of the Keys below to "true" or "false".
const Toggle = "Toggle"

// KeepMessage is the Name of a Call that adds the message ID to the chat history.
const KeepMessage = "KeepMessage"

// What a host can switch.
const (
	Locked      = "locked"
	Recording   = "recording"
	Transcript  = "transcript"
	Webinar     = "webinar"
	Shared      = "shared" // a file has a link
	PrivateChat = "private chat"
)

func (c *checker) checkService() {
	for _, e := range c.events[Stranded] {
		c.violated(Admission, "%s never got out of the waiting room", e.Name)
	}
	for _, s := range c.events[Service] {
		if s.Error != "" {
			c.violated(Controls, "%s answers the host with %s", s.Node, s.Error)
			continue
		}
		if c.checked(Admission); s.Reason != "approval" && s.Reason != "locked" {
			c.violated(Admission, "%s answers a stranger with %q", s.Node, s.Reason)
		}
		for _, call := range c.events[Call] {
			if call.Error == "" {
				c.checkHostAction(call, s)
			}
		}
		for _, v := range c.events[View] {
			if c.checked(Attendance); v.Error == "" && s.Entries["listed/"+v.Identity] == "false" {
				c.violated(Attendance, "%s does not list %s", s.Node, v.Identity)
			}
			if c.checked(Notice); v.Error == "" && fmt.Sprint(v.Recorded) != s.Entries[Recording] {
				c.violated(Notice, "%s shows a recording: %v; %s reports one: %s", v.Page, v.Recorded, s.Node, s.Entries[Recording])
			}
		}
		c.checkLock(s)
		c.checkFiles(s)
		c.checkCouncil(s)
		c.checkPrivateChat(s)
		c.checkSidelined(s)
		c.checkListedNames(s)
		if s.Entries[Webinar] == "true" {
			c.checkAudience()
		}
	}
}

// anonymousTo reports whether two pages are in a webinar's audience, and the observer has no message from the other.
func (c *checker) anonymousTo(observer, other Event) bool {
	guests := strings.HasPrefix(observer.Identity, "guest-") && strings.HasPrefix(other.Identity, "guest-")
	webinar := c.has(Service, func(s Event) bool { return s.Entries[Webinar] == "true" })
	return guests && webinar && observer.Sid != other.Sid && !c.has(Sent, func(m Event) bool {
		arrival := func(r Event) bool { return r.ID == m.ID && r.Sid == observer.Sid }
		return m.Sid == other.Sid && c.has(Received, arrival)
	})
}

func (c *checker) checkAudience() {
	for _, v := range c.events[View] {
		for _, p := range v.Participants {
			if c.checked(Audience); v.Error == "" && strings.HasPrefix(p.Identity, "guest-") && len(p.Muted)+len(p.Cameras) > 0 {
				c.violated(Audience, "%s shows a track of %s during a webinar", v.Page, p.Identity)
			}
		}
	}
}

func (c *checker) checkHostAction(call, s Event) {
	switch call.Name {
	case "RemoveParticipant":
		answer := s.Entries["user/"+call.Identity]
		present := c.has(View, func(v Event) bool { return v.Identity == call.Identity })
		if c.checked(Admission); present || answer != "removed" {
			c.violated(Admission, "%s was removed at %d, but %s answers %q; present: %v", call.Identity, call.At, s.Node, answer, present)
		}
	case KeepMessage:
		if c.checked(ChatHistory); s.Entries["message/"+call.ID] == "" {
			c.violated(ChatHistory, "%s lacks the message that %s accepted at %d", s.Node, call.Node, call.At)
		}
	case SendToGroup:
		c.checkAssignment(call, s)
	case Rename:
		c.checkRename(call, s)
	case SitAtTable:
		c.checkCompanion(call, s)
	case CastBallot:
		c.checkBallot(call, s)
	case Toggle:
		c.Counts["controls: "+call.Key]++
		switch c.checked(Controls); {
		case c.explains(call, s.Entries[call.Key]):
		case call.Key == Recording && s.ID != "":
			c.Counts["controls: host told of an interruption"]++
		default:
			c.violated(Controls, "%s was set to %s at %d, but is %s on %s", call.Key, call.Value, call.At, s.Entries[call.Key], s.Node)
		}
	}
}

func (c *checker) checkFiles(s Event) {
	if s.Unlisted != 0 {
		c.violated(Files, "the disks hold %d more files than %s lists", s.Unlisted, s.Node)
	}
	crashes := 0
	for _, f := range c.events[Fault] {
		if f.Name == Down || f.Name == Unreachable {
			crashes++
		}
	}
	for key, state := range s.Entries {
		if !strings.HasPrefix(key, "file/") {
			continue
		}
		// A recording that two nodes were lost with is not continued, because it may be the cause.
		if c.checked(Files); state != "ready" && state != "recording" && (state != "failed" || crashes < 2) {
			c.violated(Files, "%s lists %s as %s", s.Node, key, state)
		}
	}
}
