package audit

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"maille/node/auth"
	"maille/node/room/events"
	"maille/proto/livekit"
)

func TestEventEntry(t *testing.T) {
	room := &livekit.Room{Name: "standup", Sid: "RM_1"}
	ann := &livekit.ParticipantInfo{
		Identity: "ann", Sid: "PA_1", DisconnectReason: livekit.DisconnectReason_CLIENT_INITIATED,
		Permission: &livekit.ParticipantPermission{CanSubscribe: true},
	}
	recording := &livekit.EgressInfo{EgressId: "EG_1", RoomName: "standup", RoomId: "RM_1", Status: livekit.EgressStatus_EGRESS_COMPLETE}
	yes, no := true, false
	for name, tt := range map[string]struct {
		event *livekit.WebhookEvent
		want  Entry // expected entry, excluding the room fields
	}{
		events.RoomStarted: {&livekit.WebhookEvent{Room: room}, Entry{Event: "room_started"}},
		events.Left: {&livekit.WebhookEvent{Room: room, Participant: ann}, Entry{
			Event: "leave", Participant: "ann", ParticipantSid: "PA_1", Reason: "CLIENT_INITIATED",
		}},
		events.GrantsChanged: {&livekit.WebhookEvent{Room: room, Participant: ann}, Entry{
			Event: "grants_changed", Participant: "ann", ParticipantSid: "PA_1", Grants: &auth.Grants{
				CanSubscribe: &yes, CanPublish: &no, CanPublishData: &no, CanUpdateOwnMetadata: &no, CanSubscribeMetrics: &no, CanManageAgentSession: &no,
			},
		}},
		"egress_started": {&livekit.WebhookEvent{EgressInfo: recording}, Entry{Event: "recording_started", Recording: "EG_1"}},
		"egress_ended":   {&livekit.WebhookEvent{EgressInfo: recording}, Entry{Event: "recording_ended", Recording: "EG_1", Result: "EGRESS_COMPLETE"}},
	} {
		tt.event.Event = name
		tt.want.Room, tt.want.RoomSid = "standup", "RM_1"
		if diff := cmp.Diff(tt.want, eventEntry(tt.event)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
