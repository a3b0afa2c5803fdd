package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/proto/livekit"
)

func (v *visitor) setAttributes(attributes map[string]string) {
	v.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
		UpdateMetadata: &livekit.UpdateParticipantMetadata{Attributes: attributes},
	}})
	time.Sleep(propagation)
}

func TestWhoMayMarkARoomMicrophone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 8901, enableMeetings, "paris", "lyon")
		m := c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		hall := c.visit("lyon", "Hall", m.GuestLink).enters("guest")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		expect := func(after, want string) {
			t.Helper()
			if got := host.sees(hall).GetAttributes(); got == nil || got[livekit.RoomMicrophoneAttribute] != want {
				t.Errorf("after %s, the attributes are %v, want the mark %q", after, got, want)
			}
		}
		order := func(on bool) object { return object{"identity": hall.ownIdentity, "on": on} }

		ann.expect("forbidden", "POST room-microphone", order(true))
		host.expect("invalid", "POST room-microphone", object{"on": true})
		host.expect("invalid", "POST room-microphone", object{"identity": hall.ownIdentity})
		host.expect("not_in_meeting", "POST room-microphone", object{"identity": "nobody", "on": true})
		hall.setAttributes(map[string]string{livekit.RoomMicrophoneAttribute: "true"})
		expect("refused requests", "")

		host.act("room-microphone", order(true))
		expect("the host's mark, before any transcription", "true")
		token := hall.Token()
		check(t, hall.Drop())
		time.Sleep(propagation)
		hall.connects(token, "")
		expect("a new connection", "true")

		host.act("transcription", object{"on": true})
		hall.setAttributes(map[string]string{livekit.RoomMicrophoneAttribute: ""})
		expect("its user has removed it", "")
		hall.setAttributes(map[string]string{livekit.RoomMicrophoneAttribute: "true"})
		expect("its user's mark", "true")

		host.act("cohost", object{"identity": ann.ownIdentity, "on": true})
		ann.act("room-microphone", order(false))
		expect("a co-host has removed it", "")
	})
}

func TestHostMarksACallersMicrophone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, host, dial := startDialIn(t, 8902)
		speakerphone := dial("+33601")
		defer speakerphone.close()
		host.act("room-microphone", object{"identity": host.seesCaller("Phone 3601").Identity, "on": true})
		if p := host.seesCaller("Phone 3601"); p.Attributes[livekit.RoomMicrophoneAttribute] != "true" {
			t.Errorf("the caller's attributes are %v", p.Attributes)
		}
	})
}
