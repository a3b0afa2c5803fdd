package history

import (
	"fmt"
	"strings"
)

// The Names of the Calls about groups and votes.
const (
	// SendToGroup sends Identity to the group whose number is Value, or to the main room for "".
	SendToGroup = "SendToGroup"
	// CastBallot is a ballot of the voter Key with the choice Value. ID is its receipt, if it is secret.
	CastBallot = "CastBallot"
	// EndVote has the Value Close or Cancel.
	EndVote = "EndVote"
)

// The last parts of the routes that end a vote.
const Close, Cancel = "close", "cancel"

// GroupNumber returns the number of the group that has a room, or "" for any other room.
func GroupNumber(room string) string {
	if !strings.Contains(room, "-group-") {
		return ""
	}
	return room[strings.LastIndex(room, "-")+1:]
}

// checkCouncil compares the pages' rooms with what a node says, and its count with its lists.
func (c *checker) checkCouncil(s Event) {
	for _, v := range c.events[View] {
		room, known := s.Entries["room/"+v.Identity]
		if known && v.Error == "" && c.applies(Groups, "") && v.Room != room {
			c.violated(Groups, "%s is in %s, but %s would send it to %s", v.Page, v.Room, s.Node, room)
		}
	}
	c.checkEnding(s)
	voters, receipts := 0, 0
	for key := range s.Entries {
		voters += strings.Count(key, "voter/")
		receipts += strings.Count(key, "receipt/")
	}
	switch state := s.Entries["vote"]; {
	case state == "open" || state == "closing":
		c.violated(Ballots, "the vote is still %s on %s", state, s.Node)
	case state == "closed" && (s.Entries["turnout"] != fmt.Sprint(voters) || receipts != 0 && receipts != voters):
		c.violated(Ballots, "%s counts %s ballots of %d voters, with %d receipts", s.Node, s.Entries["turnout"], voters,
			receipts)
	}
}

// checkEnding checks that a vote has ended as the chair was told, and is only cancelled if they have asked for that.
func (c *checker) checkEnding(s Event) {
	cancelled, asked := s.Entries["cancellation"] != "", false
	for _, call := range c.events[Call] {
		if call.Name != EndVote {
			continue
		}
		asked = asked || call.Value == Cancel
		if call.Error == "" && cancelled != (call.Value == Cancel) {
			c.violated(Ballots, "a request to %s the vote succeeded at %d, but %s has the cancellation %q", call.Value,
				call.At, s.Node, s.Entries["cancellation"])
		}
	}
	if cancelled && (!asked || s.Entries["turnout"] != "0") {
		c.violated(Ballots, "%s has cancelled the vote (%s), and counts %s ballots", s.Node, s.Entries["cancellation"],
			s.Entries["turnout"])
	}
}

func (c *checker) checkAssignment(call, s Event) {
	room, known := s.Entries["room/"+call.Identity]
	if GroupNumber(room) == "" && c.mayBeInvited(call) {
		return
	}
	if known && c.applies(Groups, "") && !c.explains(call, GroupNumber(room)) {
		c.violated(Groups, "%s was sent to group %q at %d, but belongs in %s on %s", call.Identity, call.Value, call.At,
			room, s.Node)
	}
}

func (c *checker) checkBallot(call, s Event) {
	counted := s.Entries[call.Key]
	if counted == "secret" {
		counted = s.Entries["receipt/"+call.ID]
	}
	if c.checked(Ballots); counted != call.Value && s.Entries["cancellation"] == "" {
		c.violated(Ballots, "%s counts %q for the ballot %s of %s at %d", s.Node, counted, call.Value, call.Key,
			call.At)
	}
	if c.has(Call, func(o Event) bool { return o.Name == CastBallot && o.Key == call.Key && o.Since != call.Since }) {
		c.violated(Ballots, "two ballots of %s were acknowledged", call.Key)
	}
}
