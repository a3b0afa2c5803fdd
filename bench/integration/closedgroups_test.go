package integration

import (
	"slices"
	"strings"
	"time"

	"maille/bench/load/client"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/proto/livekit"
)

// This file has the groups and the votes with which TestClosedMeeting ends.

// The questions of the votes. Unlike the other markers they are stored, but only the first may be in the minutes.
const motion, groupMotion = "Motion of the jury", "Motion of one group"

// holdWorkshop sends those who are inside to random rooms, in which everyone writes, while the owner speaks in the main
// room. For the model, they leave and return.
func (j *jury) holdWorkshop() {
	if j.t.Failed() {
		return
	}
	if j.webinar {
		j.chair.expect("groups_in_webinar", "POST groups/open", groupsOf(nil))
		j.holdRollCall(j.people, "everyone")
		return
	}
	var rooms [3][]*attendee // the main room is last
	var members [2][]*visitor
	for _, a := range j.people {
		if i := j.random.IntN(len(rooms)); a.inside != nil {
			rooms[i] = append(rooms[i], a)
			if i < len(members) {
				members[i] = append(members[i], a.visitor)
			}
		}
	}
	away, admittedWith := slices.Concat(rooms[0], rooms[1]), make(map[*attendee]*credential)
	j.t.Logf("groups of %d and %d", len(rooms[0]), len(rooms[1]))
	j.chair.act("groups/open", groupsOf(members[:]...))
	for _, a := range away {
		admittedWith[a] = a.inside
		a.exit(time.Time{})
		j.follow(a)
	}

	from := time.Now()
	for _, room := range rooms[:len(members)] {
		for _, writer := range room {
			marker := j.newMarker()
			writer.chat(marker, marker)
			for _, a := range room {
				a.readInGroup = append(a.readInGroup, marker)
				if a != writer {
					a.read = append(a.read, marker)
				}
			}
		}
	}
	j.write(j.chair, true)
	j.speak(0)
	j.noteStage(from)
	for _, a := range away {
		a.inbox.add(a.request("GET", "chat", nil).body)
		if a.Packets(j.microphone.microphone.Info.Sid)+a.Packets(j.camera) > 0 || a.sees(j.chair) != nil {
			j.t.Errorf("%s follows the main room from a group", a.name)
		}
	}
	j.searchInboxes()
	j.holdRollCall(rooms[0], "voters")

	j.chair.act("groups/close", nil)
	for _, a := range away {
		j.follow(a)
		a.enter(admittedWith[a], time.Now())
		a.saidWhenLastIn = len(j.said)
	}
	j.observe()
}

// holdRollCall lets everyone read what they can of a vote. Their inboxes must then have no name from a webinar's
// audience, and only those of its voters and of the hosts the question of a group.
func (j *jury) holdRollCall(voters []*attendee, audience string) {
	voters = slices.DeleteFunc(slices.Clone(voters), func(a *attendee) bool { return a.inside == nil })
	if j.limited || len(voters) == 0 {
		return
	}
	question, ids := map[string]string{"voters": groupMotion, "everyone": "Roll call"}[audience], []rights.Attendee{}
	for _, a := range voters {
		ids = append(ids, credentials.ParseAttendee(a.ownIdentity))
	}
	j.chair.act("polls", object{"id": "r", "kind": "roll_call", "question": question})
	j.chair.act("polls/r/open", object{"voters": ids, "audience": audience})
	for _, a := range voters {
		a.casts("", "r", j.random.IntN(3), "")
	}
	j.chair.act("polls/r/close", nil)
	for _, a := range j.people {
		read := slices.Concat(a.request("GET", "polls/r", nil).body, a.request("GET", "polls?all", nil).body)
		a.inbox.add(read)
		votes, knows := slices.Contains(voters, a), strings.Contains(string(read), question)
		if votes && !knows || knows && question == groupMotion && !votes && !a.cohost && !a.organiser {
			j.t.Errorf("%s, who votes: %t, reads %s", a.name, votes, read)
		}
	}
	j.searchInboxes()
}

func (j *jury) follow(a *attendee) {
	a.Ends(moved)
	a.connectsWith(a.inbox.watching(client.Options{Token: a.Token(), BuiltInPage: a.usesPage}), "")
	a.clients, a.servedBy = append(a.clients, a.Client), livekit.NodeOf(a.Join().Participant)
}

// holdVote checks that no credential and no disk has a receipt of a secret vote before it closes.
func (j *jury) holdVote() {
	if j.t.Failed() {
		return
	}
	if j.limited {
		j.chair.expect("restricted", "POST polls", object{"id": "v", "kind": "secret", "question": motion})
		return
	}
	j.chair.openVote("v", "secret", motion)
	receipts := []string{j.chair.casts("", "v", 1, "").Receipt}
	for _, a := range j.people {
		if a.inside != nil {
			receipts = append(receipts, a.casts("", "v", j.random.IntN(3), "").Receipt)
		}
	}
	j.presentCredentials()
	for _, a := range j.people {
		text := a.inbox.take()
		if slices.ContainsFunc(receipts, func(receipt string) bool { return strings.Contains(text, receipt) }) {
			j.t.Errorf("%s has received a receipt", a.name)
		}
	}
	for _, receipt := range receipts {
		if j.storesAnywhere(receipt) {
			j.t.Error("a disk has a receipt")
		}
	}
	j.chair.act("polls/v/close", nil)
	if result := read[pollReply](j.chair, "polls/v"); len(result.Receipts) != len(receipts) {
		j.t.Errorf("%d ballots give %+v", len(receipts), result)
	}
}
