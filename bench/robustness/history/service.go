package history

import (
	"fmt"
	"strings"
)

// Toggle is the Name of a host's Call that sets one of the Keys below to "true" or "false".
const Toggle = "Toggle"

// What a host can switch.
const (
	Locked     = "locked"
	Recording  = "recording"
	Transcript = "transcript"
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
		c.checkFiles(s)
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
	case Toggle:
		switch c.checked(Controls); {
		case c.explains(call, s.Entries[call.Key]):
		case call.Key == Recording && s.ID != "":
			c.Counts["controls: host told of an interruption"]++
		default:
			c.violated(Controls, "%s was set to %s at %d, but is %s on %s", call.Key, call.Value, call.At, s.Entries[call.Key], s.Node)
		}
	}
}

// lockedOut reports whether the host locked the meeting before a page joined, or while a fault had ended its session.
func (c *checker) lockedOut(closed Event) bool {
	joined := c.first(Joined, ofPage(closed.Page))
	acknowledged := c.first(Call, func(call Event) bool { return call.Key == Locked && call.Error == "" })
	return c.has(Call, func(call Event) bool {
		rejoining := c.disrupted(call.Since, call.At) && c.first(Ended, ofPage(closed.Page)).At < closed.At
		return call.Key == Locked && call.Since <= min(acknowledged.At, closed.At) && (call.Since <= joined.At+transitTime || rejoining && closed.Reason == Refused)
	})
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
