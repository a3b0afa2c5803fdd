package history

import (
	"slices"
	"testing"
)

// meeting returns a correct history. Ann and Bob chat, the host acts on Ann, her node is killed, and she resumes.
func meeting() []Event {
	page := func(identity, node string) func(Event) Event {
		return func(e Event) Event {
			e.Page, e.Identity, e.Sid, e.Room, e.RoomSid, e.Node = identity+"1", identity, "PA_"+identity, "main", "RM_1", node
			return e
		}
	}
	ann, movedAnn, bob := page("ann", "n1"), page("ann", "n2"), page("bob", "n2")
	roster := func() []Participant {
		return []Participant{
			{"ann", "PA_ann", map[string]string{"role": "guest"}, map[string]bool{"TR_ann": true}, nil},
			{"bob", "PA_bob", nil, map[string]bool{"TR_bob": false}, []string{"TR_camera"}},
		}
	}
	return []Event{
		ann(Event{Kind: Opened}), ann(Event{Kind: Joined, At: 100}), bob(Event{Kind: Opened}), bob(Event{Kind: Joined, At: 100}),
		{Kind: Webhook, ID: "started", Name: "room_started", RoomSid: "RM_1"},
		{Kind: Webhook, ID: "ann joined", Name: "participant_joined", Sid: "PA_ann"},
		{Kind: Webhook, ID: "ann published", Name: "track_published", Sid: "PA_ann", Track: "TR_ann"},
		{Kind: Webhook, ID: "bob joined", Name: "participant_joined", Sid: "PA_bob"},
		{Kind: Webhook, ID: "bob published", Name: "track_published", Sid: "PA_bob", Track: "TR_bob"},
		{Kind: Webhook, ID: "camera published", Name: "track_published", Sid: "PA_bob", Track: "TR_camera"},
		{Kind: Webhook, ID: "bob joined", Name: "participant_joined", Sid: "PA_bob"},
		ann(Event{Kind: Sent, At: 2000, ID: "before", Seq: 1}), ann(Event{Kind: Transmitted, At: 2000, ID: "before"}),
		bob(Event{Kind: Received, At: 2020, ID: "before"}),
		ann(Event{Kind: Call, Since: 3000, At: 3100, Name: "MutePublishedTrack", Track: "TR_ann"}),
		ann(Event{Kind: Call, Since: 3000, At: 3100, Name: "UpdateParticipant", Key: "role", Value: "guest"}),
		{Kind: Call, Name: "CreateSIPDispatchRule", Key: "rule/1", Value: "1234"},
		{Kind: Fault, At: 4000, Until: 9000, Name: Down, Node: "n1"},
		ann(Event{Kind: Sent, At: 4100, ID: "to the dead node", Seq: 2}), ann(Event{Kind: Transmitted, At: 4100, ID: "to the dead node"}),
		movedAnn(Event{Kind: Resumed, At: 4500, Seq: 1}),
		movedAnn(Event{Kind: Sent, At: 5000, ID: "deferred", Seq: 3}), movedAnn(Event{Kind: Transmitted, At: 6500, ID: "deferred"}),
		bob(Event{Kind: Received, At: 6520, ID: "deferred"}),
		movedAnn(Event{Kind: View, Participants: roster(), Hears: []string{"bob"}, Sees: []string{"bob"}}), bob(Event{Kind: View, Participants: roster()}),
		{Kind: Listing, Room: "main", RoomSid: "RM_1", Participants: roster()},
		{Kind: Cluster, Nodes: 3, Voters: 3},
		{Kind: Stored, Entries: map[string]string{"rule/1": "1234"}},
		{Kind: Restored, Entries: map[string]string{"rule/1": "1234"}},
	}
}

type change func([]Event) []Event

func with(events ...Event) change { return func(h []Event) []Event { return append(h, events...) } }

func without(id string, kinds ...Kind) change {
	return func(h []Event) []Event {
		return slices.DeleteFunc(h, func(e Event) bool { return e.ID == id && slices.Contains(kinds, e.Kind) })
	}
}

func edit(k Kind, f func(*Event)) change {
	return func(h []Event) []Event {
		for i := range h {
			if h[i].Kind == k {
				f(&h[i])
			}
		}
		return h
	}
}

func TestCorrectHistoryPasses(t *testing.T) {
	report := Check(meeting())
	if len(report.Violations) > 0 || report.Counts["delivery: checked"] != 2 || report.Counts["sessions: taken over"] != 1 {
		t.Errorf("%v\n%v", report.Violations, report.Counts)
	}
}

// A data channel stays on its node until the next one has answered the client's offer.
func TestMessageToFormerNode(t *testing.T) {
	late := Event{Kind: Sent, At: 4600, Identity: "ann", Sid: "PA_ann", Room: "main", RoomSid: "RM_1", Node: "n2"}
	late.ID, late.Seq = "to the former node", 3
	transmitted := late
	transmitted.Kind, transmitted.Node = Transmitted, "n1"
	for fault, mayBeLost := range map[string]bool{Unreachable: true, Harmless: false} {
		events := without("to the dead node", Sent, Transmitted)(meeting())
		events = edit(Fault, func(e *Event) { e.Name = fault })(events)
		report := Check(with(late, transmitted)(events))
		if mayBeLost != (len(report.Violations) == 0) {
			t.Errorf("after a fault that is %s: violations %v", fault, report.Violations)
		}
	}
}

func TestEachInvariantCanFail(t *testing.T) {
	receive := func(id string) change {
		return with(Event{Kind: Received, At: 7000, Sid: "PA_bob", Room: "main", ID: id})
	}
	call := func(name, value string) change {
		return with(Event{Kind: Call, Since: 3200, At: 3300, Name: name, Value: value, Identity: "ann", Sid: "PA_ann", Room: "main", RoomSid: "RM_1"})
	}
	webhook := func(name, sid string) change {
		return with(Event{Kind: Webhook, ID: "extra", Name: name, Sid: sid, RoomSid: "RM_2"})
	}
	for _, tt := range []struct {
		name   string
		want   Invariant
		change change
	}{
		{"lost message", Delivery, without("before", Received)},
		{"no resend", Delivery, without("deferred", Transmitted, Received)},
		{"lost SendData", Delivery, with(Event{Kind: Call, Since: 3000, At: 3100, Name: "SendData", Room: "main", ID: "api"})},
		{"duplicate message", Order, receive("deferred")},
		{"late message", Order, receive("to the dead node")},
		{"message from before the join", Privacy, edit(Joined, func(e *Event) { e.Since = 3500 })},
		{"muted microphone is live", Acknowledged, edit(View, func(e *Event) { e.Participants[0].Muted["TR_ann"] = false })},
		{"attribute returns", Acknowledged, edit(View, func(e *Event) { e.Participants[0].State["role"] = "admin" })},
		{"moved participant is back", Acknowledged, call("MoveParticipant", "side")},
		{"removed participant is back", Acknowledged, call("RemoveParticipant", "")},
		{"room metadata is lost", Acknowledged, call("UpdateRoomMetadata", "agenda")},
		{"rule is lost", Acknowledged, edit(Stored, func(e *Event) { clear(e.Entries) })},
		{"deleted room is back", Deletion, call("DeleteRoom", "")},
		{"join enters a dying room", Deletion, with(
			Event{Kind: Call, Name: "DeleteRoom", At: 50}, Event{Kind: Opened, Page: "eve1", At: 50},
			Event{Kind: Closed, Page: "eve1", At: 90, Reason: "ROOM_DELETED"},
		)},
		{"sent to a blocked node again", Fallback, with(
			Event{Kind: Fault, Name: Blocked, Node: "n3", At: 20_000, Until: 70_000},
			Event{Kind: Resumed, Page: "eve1", Node: "n3", At: 21_000}, Event{Kind: Resumed, Page: "eve1", Node: "n3", At: 38_000},
		)},
		{"stuck on a blocked node", Fallback, with(
			Event{Kind: Fault, Name: Blocked, Node: "n2", At: 20_000, Until: 70_000}, Event{Kind: Sampled, Page: "bob1", At: 70_000, Error: "not connected"},
		)},
		{"unrecorded session", Sessions, with(Event{Kind: Ended, Sid: "PA_bob"}, Event{Kind: Listing, Node: "n2"}, Event{Kind: Recorded})},
		{"ghost", Roster, edit(View, func(e *Event) { e.Participants = append(e.Participants, Participant{Identity: "eve"}) })},
		{"unlisted participant", Roster, edit(Listing, func(e *Event) { e.Participants = e.Participants[:1] })},
		{"no participant_left", Webhooks, webhook("participant_joined", "PA_eve")},
		{"false participant_left", Webhooks, webhook("participant_left", "PA_bob")},
		{"track before participant", Webhooks, webhook("track_published", "PA_eve")},
		{"no track_published", Webhooks, without("bob published", Webhook)},
		{"no room_finished", Webhooks, webhook("room_started", "")},
		{"one PIN twice", Unique, edit(Stored, func(e *Event) { e.Entries["rule/2"] = "1234" })},
		{"one identity twice", Unique, edit(View, func(e *Event) { e.Identity = "ann" })},
		{"single voter after a stop", Voters, with(Event{Kind: Stopped, Voters: 1})},
		{"quorum lost for good", Voters, edit(Cluster, func(e *Event) { e.Error = "without a quorum" })},
		{"incomplete snapshot", Snapshot, edit(Restored, func(e *Event) { clear(e.Entries) })},
		{"no video", Playback, edit(View, func(e *Event) { e.Sees = nil })},
		{"no audio", Playback, edit(View, func(e *Event) { e.Hears = nil })},
		{"still reconnecting", Recovery, edit(View, func(e *Event) { e.Error = "not connected" })},
		{"disconnected", Recovery, with(Event{Kind: Closed, Page: "eve1", Reason: "JOIN_FAILURE"})},
		{"panic", Process, with(Event{Kind: Panicked})},
	} {
		got := Check(tt.change(meeting())).Violations
		if !slices.ContainsFunc(got, func(v Violation) bool { return v.Invariant == tt.want }) {
			t.Errorf("%s: got %v, want a violation of %s", tt.name, got, tt.want)
		}
	}
}

func TestMessagesAfterAnAbortedResumeMayBeLost(t *testing.T) {
	for aborted, want := range map[Time]bool{4520: false, 7000: true} {
		h := append(without("deferred", Received)(meeting()), Event{Kind: Aborted, Sid: "PA_ann", At: aborted}, Event{Kind: Ended, Sid: "PA_ann", At: 9000})
		if got := slices.ContainsFunc(Check(h).Violations, func(v Violation) bool { return v.Invariant == Delivery }); got != want {
			t.Errorf("aborted at %d: violation is %v, want %v", aborted, got, want)
		}
	}
}

func TestChangeMustSurviveWhileOneHolderDoes(t *testing.T) {
	for _, tt := range []struct {
		name  string
		fault Event
		want  bool
	}{
		{"third node is healthy", Event{Name: Harmless}, true},
		{"third node is cut off later", Event{Name: Unreachable, At: 4000}, true},
		{"third node missed the call", Event{Name: Unreachable, At: 2000}, false},
		{"third node fails too", Event{Name: Down, At: 4000}, false},
	} {
		tt.fault.Kind, tt.fault.Node, tt.fault.Until = Fault, "n3", 9000
		h := append(meeting(), Event{Kind: Fault, At: 4000, Until: 9000, Name: Down, Node: "n2"}, tt.fault)
		h = edit(Listing, func(e *Event) { e.Node = "n3" })(h)
		h = edit(View, func(e *Event) { e.Participants[0].State["role"] = "admin" })(h)
		if got := slices.ContainsFunc(Check(h).Violations, func(v Violation) bool { return v.Invariant == Acknowledged }); got != tt.want {
			t.Errorf("%s: violation = %t, want %t", tt.name, got, tt.want)
		}
	}
}

func TestOnlyAJoinBehindAPartitionExcusesAMissingResend(t *testing.T) {
	for cutAt, want := range map[Time]bool{50: false, 4000: true} {
		h := without("deferred", Transmitted, Received)(meeting())
		h = edit(Fault, func(e *Event) { e.Name, e.At = Unreachable, cutAt })(h)
		h = edit(Resumed, func(e *Event) { e.Seq = 0 })(h)
		if got := slices.ContainsFunc(Check(h).Violations, func(v Violation) bool { return v.Invariant == Delivery }); got != want {
			t.Errorf("cut off at %d: violation is %v, want %v", cutAt, got, want)
		}
	}
}

func TestOnlyARemovalBehindAPartitionExcusesAWrongLeave(t *testing.T) {
	for _, tt := range []struct {
		stop, node string
		healedAt   Time
		violation  bool
	}{
		{"remove-node", "n1", 9000, false},
		{"remove-node", "n1", 3900, true},
		{"remove-node", "n3", 9000, true},
		{"stop", "n1", 9000, true},
	} {
		h := edit(Fault, func(e *Event) { e.Name, e.Reason, e.Node = Stopping, tt.stop, tt.node })(meeting())
		h = append(h, Event{Kind: Fault, At: 3500, Until: tt.healedAt, Name: Unreachable, Node: tt.node},
			Event{Kind: Webhook, ID: "ann left", Name: "participant_left", Sid: "PA_ann", Reason: "SERVER_SHUTDOWN"})
		got := slices.ContainsFunc(Check(h).Violations, func(v Violation) bool { return v.Invariant == Webhooks })
		if got != tt.violation {
			t.Errorf("%+v: violation is %t", tt, got)
		}
	}
}
