package integration

import (
	"slices"
	"strings"
	"time"

	"maille/bench/load/client"
	"maille/node/meet/credentials"
	"maille/node/meet/rights"
	"maille/proto/livekit"
	"maille/relay/track"
)

// This file has the groups and the votes with which TestClosedMeeting ends.

// The questions of the votes. Unlike the other markers they are stored, but only the first may be in the minutes.
const motion, groupMotion, closedMotion = "Motion of the jury", "Motion of one group", "Motion of the members"

// holdWorkshop sends those who are inside to random rooms, in which everyone writes, while the owner speaks in the main
// room. For the model, they leave and return. Some claim to be companions, and stay behind.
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
	var behind []*attendee
	for _, a := range j.people {
		i := j.random.IntN(len(rooms))
		if a.inside == nil {
			continue
		}
		if i < len(members) {
			members[i] = append(members[i], a.visitor)
			a.staysBehind = !a.cohost && !a.organiser && j.choices.IntN(2) == 0
		}
		if a.staysBehind {
			a.act("companion", object{"on": true})
			behind = append(behind, a)
		} else {
			rooms[i] = append(rooms[i], a)
		}
	}
	away, admittedWith := slices.Concat(rooms[0], rooms[1]), make(map[*attendee]*credential)
	j.t.Logf("groups of %d and %d, and %d companions", len(rooms[0]), len(rooms[1]), len(behind))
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
	packetsOf := func(a *attendee) uint64 { return a.Packets(j.microphone.microphone.Info.Sid) + a.Packets(j.camera) }
	before := make(map[*attendee]uint64)
	for _, a := range behind {
		before[a] = packetsOf(a)
	}
	j.write(j.chair, true)
	j.speak(0)
	j.noteStage(from)
	for _, a := range behind {
		if a.inbox.add(a.request("GET", "chat", nil).body); packetsOf(a) > before[a] {
			j.t.Errorf("%s follows the main room as a companion", a.name)
		}
	}
	for _, a := range away {
		a.inbox.add(a.request("GET", "chat", nil).body)
		if packetsOf(a) > 0 || a.sees(j.chair) != nil {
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
	for _, a := range behind {
		a.staysBehind, a.saidWhenLastIn = false, len(j.said)
		time.Sleep(track.ReplayAge) // until their video starts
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

// holdRecess has the members vote, usually in a closed session, and closes the room. Everyone then returns as a co-host,
// and must see that vote unless they were kept out of it.
func (j *jury) holdRecess() {
	if j.t.Failed() || j.limited || j.pin != "" {
		return
	}
	if a := j.people[j.choices.IntN(len(j.people))]; a.inside != nil && !a.organiser {
		j.t.Log(j.expel(a, "hold"))
		j.dropUnwelcome()
	}
	j.chair.act("council/members", object{"list": "Chair <" + addressOf("Chair") + ">"})
	j.chair.opensForMembers("m", "roll_call", closedMotion)
	j.chair.act("polls/m/close", nil)
	mayKnow := make(map[*attendee]bool)
	for _, a := range j.people {
		mayKnow[a] = a.organiser || a.out == "" && (a.inside != nil || a.cohost) ||
			j.linkSuffices && !j.locked && !j.anyoneOut
	}
	j.closeRoom()
	j.chair.act("lock", object{"on": false})
	j.locked = false
	for _, a := range j.people {
		if a.out != "" {
			j.allowBack(a)
		}
	}
	for _, a := range j.people {
		for a.inside == nil {
			j.tryToEnter(a)
		}
		if !a.organiser {
			j.chair.act("cohost", object{"identity": a.ownIdentity, "on": true})
		}
		for _, route := range []string{"polls/m", "polls?all"} {
			if read := a.request("GET", route, nil).body; strings.Contains(string(read), closedMotion) != mayKnow[a] {
				j.t.Errorf("after the recess, %s reads %s; want the vote: %t", a.name, read, mayKnow[a])
			}
		}
	}
}
