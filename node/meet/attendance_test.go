package meet

import (
	"testing"
	"time"

	"maille/node/config"
	"maille/node/meet/directory"
	"maille/node/room/events"
	"maille/proto/livekit"
)

func TestAttendanceListsOnlyThoseWhoWereTold(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		attend := func(user string) (leave func()) {
			claims, err := f.deps.Keys.Verify(f.expect("", "user="+user, "POST /join", joinBody(m)).Token)
			if err != nil {
				t.Fatal(err)
			}
			p := &livekit.ParticipantInfo{Sid: "PA_" + user, JoinedAt: time.Now().Unix(), Attributes: claims.Attributes}
			room := &livekit.Room{Name: directory.RoomName(m.ID)}
			f.observe(&livekit.WebhookEvent{Event: events.Joined, Room: room, Participant: p})
			return func() { f.observeDeparture(events.Departure{Room: room.Name, Participant: p, Joined: true}) }
		}
		early := attend("early")
		f.expect("", "user=host", "PATCH", `{"attendance":true}`)
		late := attend("late")
		time.Sleep(time.Minute)
		early()
		late()
		if v := f.expect("", "user=host", "GET /attendance", "").Visits; len(v) != 1 || v[0].Name != "late" || v[0].LeftS-v[0].JoinedS != 60 {
			t.Errorf("listed %v", v)
		}
		f.expect("forbidden", "Bearer "+f.expect("", "", "POST /join", joinBody(m)).Pass, "GET /attendance", "")
		f.expect("", "user=host", "DELETE", "")
		if late(); f.attendance.Exists(m.ID) {
			t.Error("the list outlasts its meeting")
		}
	})
}

func TestRestrictedMeetingStoresNoContent(t *testing.T) {
	run(t, func(c *config.Config) { c.RoomRegions = config.RoomRegions{"meeting-*": {"elsewhere"}} }, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.expect("restricted", "user=host", "PATCH /"+m.ID, `{"attendance":true}`)
	})
}
