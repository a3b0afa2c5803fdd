package integration

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

func TestMeetingWaitingRoomAndLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4701, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Meetings.Enabled, cfg.Room.DepartureTimeoutS, cfg.Room.AutoCreate.Off = true, 3, true
		}, "paris", "lyon")
		m := c.createMeeting("lyon", "")
		ann, bob := c.visit("lyon", "Ann", m.GuestLink).gets("approval"), c.visit("lyon", "Bob", m.GuestLink).gets("approval")
		eve := c.visit("lyon", "Eve", m.GuestLink).gets("approval")
		c.visit("lyon", "Gone", m.GuestLink).gets("approval").act("leave", nil)
		ann.expect("forbidden", "GET state", nil)
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		if names, _ := host.queue(); !slices.Equal(slices.Sorted(slices.Values(names)), []string{"Ann", "Bob", "Eve"}) {
			t.Errorf("waiting: %q", names)
		}
		host.answer("admit", "Ann")
		if names, _ := ann.enters("guest").queue(); names != nil {
			t.Errorf("a guest sees who waits: %q", names)
		}
		host.answer("refuse", "Eve")
		eve.gets("refused").reload().gets("refused")
		host.answer("admit", "Bob")
		check(t, bob.enters("guest").Close())
		time.Sleep(propagation)

		host.act("lock", object{"on": true})
		bob.tokensFail()
		bob.gets("locked").reload().gets("locked")
		c.visit("lyon", "Late", m.GuestLink).gets("locked")
		ann.reload().enters("guest").Stays()
		host.reload().enters("host").act("lock", object{"on": false})
		bob.gets("guest")

		// The next meeting on this link starts unlocked, and nobody is admitted or a co-host.
		host.act("cohost", object{"identity": ann.ownIdentity, "on": true})
		host.act("lock", object{"on": true})
		c.Part()
		c.waitFor(time.Minute, "the room to close", func() bool { return len(c.Status("paris").Rooms) == 0 })
		time.Sleep(propagation)
		host.enters("host")
		ann.gets("approval").tokensFail()
	})
}

// shareScreen reports whether the server accepts a screen share.
func (v *visitor) shareScreen() bool {
	track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8}, "screen"+time.Now().Format("0405"), "screen")
	check(v.c.t, err)
	ctx, cancel := context.WithTimeout(v.c.t.Context(), 2*time.Second)
	defer cancel()
	_, err = v.Client.Client.PublishTrack(ctx, track, &livekit.AddTrackRequest{Cid: track.ID(), Type: livekit.TrackType_VIDEO, Source: livekit.TrackSource_SCREEN_SHARE})
	return err == nil
}

func TestMeetingControls(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4702, 20*time.Millisecond, func(cfg *config.Config) { cfg.Meetings.Enabled, cfg.Audit.Dir = true, auditDir }, "paris", "lyon")
		m := c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		ann, eve := c.visit("lyon", "Ann", m.GuestLink).enters("guest"), c.visit("lyon", "Host\u202e\n", m.GuestLink).enters("guest")
		checkGuestIsPowerless(host, eve, m.Room)
		checkHands(host, ann, eve)
		checkMute(host, ann, eve)
		checkScreens(host, ann, eve)
		checkWebinar(host, ann, eve)
		checkCohost(host, ann)

		host.act("remove", object{"identity": eve.ownIdentity})
		eve.Ends("PARTICIPANT_REMOVED DISCONNECT")
		eve.tokensFail()
		eve.expect("removed", "GET state", nil)
		eve.gets("removed").reload().gets("removed").clearCookies()
		eve.gets("approval")
		ann.Stays()
		ann.reload().gets("guest")
	})
	files, err := filepath.Glob(filepath.Join(auditDir, "paris*"))
	check(t, err)
	log, err := os.ReadFile(files[0])
	check(t, err)
	for _, method := range []string{"Meeting POST /cohost on", "RoomService/MutePublishedTrack"} {
		if line := regexp.MustCompile(".*" + method + ".*").FindString(string(log)); !strings.Contains(line, `"caller":"host-`) {
			t.Errorf("the audit entry of %s does not name the host: %s", method, line)
		}
	}
}

func checkGuestIsPowerless(host, eve *visitor, room string) {
	t := host.c.t
	eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{UpdateMetadata: &livekit.UpdateParticipantMetadata{
		Name: "Host", Metadata: "host", Attributes: map[string]string{"maille.role": "host", "maille.guest": ""},
	}}})
	time.Sleep(propagation)
	if p := host.sees(eve); p.Name != "Host (guest)" || p.Metadata != "" || p.Attributes["maille.role"] != "guest" || p.Attributes["maille.guest"] != "true" {
		t.Errorf("a guest appears as %v", p)
	}
	for route := range strings.FieldsSeq("admit refuse mute lower remove lock screen cohost transcription end revoke") {
		eve.expect("forbidden", "POST "+route, object{"identity": eve.ownIdentity, "on": true})
	}
	api := host.c.backend("paris", nil)
	api.token = host.Token()
	if code := api.call("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: room}, new(livekit.ListParticipantsResponse)); code != "unauthenticated" {
		t.Errorf("the server API answers a host's token with %q", code)
	}
}

func checkHands(host, ann, eve *visitor) {
	expect := func(want ...bool) {
		host.c.t.Helper()
		if got := []bool{host.sees(ann).Attributes["handRaisedAt"] != "", host.sees(eve).Attributes["handRaisedAt"] != ""}; !slices.Equal(got, want) {
			host.c.t.Errorf("raised hands: %v, want %v", got, want)
		}
	}
	ann.act("hand", object{"raised": true})
	eve.act("hand", object{"raised": true})
	expect(true, true)
	host.act("lower", object{"identity": ann.ownIdentity})
	expect(false, true)
	host.act("lower", object{"all": true})
	expect(false, false)
}

// checkMute uses clients that keep sending when they are muted.
func checkMute(host, ann, eve *visitor) {
	for _, v := range []*visitor{host, ann, eve} {
		v.PublishAudio(20)
	}
	hears := func(listener, speaker *visitor) bool {
		sid := listener.sidOf(speaker.ownIdentity, livekit.TrackSource_MICROPHONE)
		before := listener.Packets(sid)
		time.Sleep(200 * time.Millisecond)
		return listener.Packets(sid) > before
	}
	expect := func(want ...bool) {
		host.c.t.Helper()
		time.Sleep(propagation)
		if got := []bool{hears(ann, host), hears(host, ann), hears(host, eve)}; !slices.Equal(got, want) {
			host.c.t.Errorf("audible: %v, want %v", got, want)
		}
	}
	expect(true, true, true)
	host.act("mute", object{"identity": ann.ownIdentity})
	expect(true, false, true)
	host.act("mute", object{"all": true})
	expect(true, false, false)
}

func checkScreens(host, ann, eve *visitor) {
	t := host.c.t
	ann.PublishLayered(webrtc.MimeTypeVP8, "", 5, 200, func(r *livekit.AddTrackRequest) { r.Source = livekit.TrackSource_SCREEN_SHARE })
	screen := host.sidOf(ann.ownIdentity, livekit.TrackSource_SCREEN_SHARE)
	refreshed := eve.Token()
	eve.reload()
	host.act("screen", object{"on": false})
	if slices.ContainsFunc(host.sees(ann).Tracks, func(track *livekit.TrackInfo) bool { return track.Sid == screen }) {
		t.Error("a screen share continues")
	}
	for i, token := range []string{refreshed, eve.firstToken} {
		if eve.reload().connects(token, "?region=paris"); len(eve.Join().Participant.Permission.CanPublishSources) != 2 || eve.shareScreen() {
			t.Errorf("old token %d allows a screen share", i)
		}
	}
	eve.reload().enters("guest")
	host.act("screen", object{"identity": eve.ownIdentity, "on": true})
	if !eve.shareScreen() || !host.shareScreen() || ann.shareScreen() {
		t.Error("only the host and the chosen guest should be able to share")
	}
}

func checkWebinar(host, ann, eve *visitor) {
	t, before := host.c.t, eve.Token()
	ann.expect("forbidden", "POST webinar", object{"on": true})
	host.act("webinar", object{"on": true})
	if len(host.sees(ann).Tracks)+len(host.sees(eve).Tracks) > 0 || len(ann.sees(host).Tracks) == 0 {
		t.Error("only the host should have tracks in a webinar")
	}
	if eve.reload().connects(before, "?region=paris"); eve.shareScreen() {
		t.Error("a token from before the webinar allows publishing")
	}
	eve.gets("guest").act("hand", object{"raised": true})
	eve.expect("forbidden", "POST floor", object{"identity": eve.ownIdentity, "on": true})
	host.act("floor", object{"identity": eve.ownIdentity, "on": true})
	if host.sees(eve).Attributes["handRaisedAt"] != "" || !eve.shareScreen() || host.sees(ann).Permission.CanPublish {
		t.Error("the floor should lower one guest's hand, and let only them publish")
	}
	if host.act("floor", object{"identity": eve.ownIdentity, "on": false}); len(host.sees(eve).Tracks) > 0 {
		t.Error("a guest who is back in the audience still publishes")
	}
	if host.act("webinar", object{"on": false}); !host.sees(ann).Permission.CanPublish {
		t.Error("a guest cannot publish after the webinar")
	}
}

func checkCohost(host, ann *visitor) {
	host.act("cohost", object{"identity": ann.ownIdentity, "on": true})
	if a := host.sees(ann).Attributes; a["maille.role"] != "cohost" || a["maille.guest"] != "true" {
		host.c.t.Errorf("a guest who is a co-host has the attributes %v", a)
	}
	ann.reload().gets("cohost").act("lower", object{"all": true})
	for _, request := range []string{"POST remove", "POST cohost", "POST revoke", "PATCH", "DELETE"} {
		ann.expect("forbidden", request, object{"identity": host.ownIdentity, "on": false})
	}
	host.act("cohost", object{"identity": ann.ownIdentity, "on": false})
	ann.expect("forbidden", "POST lower", object{"all": true})
	if role := ann.connects(ann.firstToken, "").Join().Participant.Attributes["maille.role"]; role != "guest" {
		host.c.t.Errorf("a former co-host's token joins as %s", role)
	}
}

func TestMeetingEndRevokeAndDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4703, 20*time.Millisecond, enableMeetings, "paris", "lyon")
		m := c.createMeeting("paris", "link")
		host, ann := c.visit("paris", "Host", m.HostLink).enters("host"), c.visit("lyon", "Ann", m.GuestLink).enters("guest")
		host.act("end", nil)
		ann.Ends("ROOM_DELETED DISCONNECT")
		ann.gets("ended").tokensFail()
		host.enters("host")
		ann.tokensFail()
		ann.reload().enters("guest")

		absent := c.visit("lyon", "Bob", m.GuestLink).gets("guest")
		host.expect("", "PATCH", object{"access": "waiting_room"})
		time.Sleep(propagation)
		absent.gets("approval").tokensFail()
		ann.gets("guest").Stays()

		thief := c.visit("lyon", "Thief", m.HostLink).gets("host")
		renewed := host.act("revoke", nil)
		ann.Ends("ROOM_DELETED DISCONNECT")
		for _, v := range []*visitor{ann, thief} {
			v.tokensFail()
			v.gets("not_found").reload().gets("not_found")
		}
		c.visit("lyon", "Cleo", renewed.Path).gets("approval")
		c.visit("lyon", "Deputy", renewed.HostPath).gets("host")
		host.reload().enters("host")

		_, err := c.operatorClient("lyon").DeleteMeeting(t.Context(), &adminpb.MeetingRequest{Id: m.Id})
		check(t, err)
		host.Ends("ROOM_DELETED DISCONNECT")
		host.gets("not_found").tokensFail()
	})
}

func TestMeetingDialIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4704, 20*time.Millisecond, func(cfg *config.Config) {
			enableInboundSIP(cfg)
			cfg.Meetings.Enabled, cfg.Meetings.DialInNumber = true, "+33 100"
		}, "paris", "lyon")
		m := c.createMeeting("paris", "")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		var calls []*telephone
		defer func() {
			for _, p := range calls {
				p.close()
			}
		}()
		call := func() *telephone {
			t.Helper()
			p := c.telephone("lyon", "+33601")
			calls = append(calls, p)
			time.Sleep(110 * time.Millisecond) // until the mock's RTP clock runs, two equal digits would look like one
			p.press(m.Pin)
			if time.Sleep(propagation); len(host.Participants()) != 0 {
				t.Fatal("a caller is in the meeting without approval")
			}
			return p
		}
		hangsUp := func(p *telephone) {
			t.Helper()
			c.waitFor(10*time.Second, "the call to end", p.ended.Load)
		}
		first := call()
		host.answer("admit", "Phone 3601")
		host.Wait("the caller", func() bool { return len(host.Participants()) == 1 })
		for identity := range host.Participants() {
			host.act("remove", object{"identity": identity})
		}
		hangsUp(first)
		second := call()
		host.answer("refuse", "Phone 3601")
		hangsUp(second)

		host.expect("", "PATCH", object{"access": "link"})
		host.act("lock", object{"on": true})
		hangsUp(call())
		host.act("revoke", nil)
		host.enters("host")
		call()
	})
}
