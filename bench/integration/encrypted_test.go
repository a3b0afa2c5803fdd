package integration

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

func startEncrypted(t *testing.T, seed uint64) (*Cluster, *adminpb.Meeting) {
	c := StartWith(t, seed, 10*time.Millisecond, func(cfg *config.Config) {
		cfg.Meetings.Enabled, cfg.Meetings.DialInNumber = true, "+33199001234"
	}, "paris", "lyon", "brest")
	q := &adminpb.CreateMeetingRequest{Access: "link", Encrypted: true}
	m, err := c.Nodes["paris"].Node.Admin().CreateMeeting(t.Context(), q)
	check(t, err)
	time.Sleep(propagation)
	return c, m
}

// entersEncrypted is like entersByPage, for a page that can encrypt.
func (v *visitor) entersEncrypted(onSignal func(*livekit.SignalResponse)) *visitor {
	v.c.t.Helper()
	r := v.expect("", "POST join", object{
		"link": v.link, "host": v.hostKey, "name": v.name, "encrypted": true, "key_version": 2,
	})
	v.firstToken, v.ownIdentity = r.Token, r.Identity
	v.connectsWith(client.Options{Token: r.Token, BuiltInPage: true, OnSignal: onSignal}, "").OpenData()
	return v
}

func TestEncryptedMeetingRefusesWhatItExcludes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startEncrypted(t, 9601)
		host := c.visit("lyon", "Host", m.HostLink).gets("encrypted").entersEncrypted(nil)
		if pin := host.expect("", "POST open", object{"link": host.link}).DialIn.PIN; pin != "" || !m.Encrypted ||
			!strings.Contains(m.GuestLink, "-e2ee/") {
			t.Errorf("the meeting is %v, with the PIN %q", m, pin)
		}
		for _, route := range []string{
			"recording/start", "stream/start", "subtitles", "transcription", "webinar", "chat/history",
		} {
			wantText(t, string(host.expect("encrypted", "POST "+route, object{"on": true}).body), "which excludes")
		}
		host.expect("encrypted", "PATCH ", object{"webinar": true})
		host.expect("encrypted", "PATCH ", object{"chat_history": true})
		host.expect("invalid", "PATCH ", object{"encrypted": false})
		host.expect("", "PATCH ", object{"title": "Secret", "webinar": false})

		for name, o := range map[string]client.Options{
			"an SDK with a page's token":         {Token: host.firstToken},
			"a page with an application's token": {Token: c.Token(defaultClaims("bot", m.Room)), BuiltInPage: true},
		} {
			if _, err := c.Connect("brest", o, ""); err == nil || !strings.Contains(err.Error(), "403") {
				t.Errorf("%s joins with the error %v", name, err)
			}
		}
		grants := &auth.Grants{RoomRecord: true, IngressAdmin: true, RoomAdmin: true, Room: m.Room}
		for method, request := range map[string]proto.Message{
			"Egress/StartRoomCompositeEgress":     &livekit.RoomCompositeEgressRequest{RoomName: m.Room},
			"Ingress/CreateIngress":               &livekit.CreateIngressRequest{RoomName: m.Room},
			"AgentDispatchService/CreateDispatch": &livekit.CreateAgentDispatchRequest{Room: m.Room, AgentName: "a"},
		} {
			if code := c.backend("paris", grants).call(method, request, nil); code != "failed_precondition" {
				t.Errorf("%s gives %q", method, code)
			}
		}
	})
}

func TestKeyMessagesPassWhileTheChatIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startEncrypted(t, 9602)
		var removedAt atomic.Pointer[time.Time]
		host := c.visit("paris", "Host", m.HostLink).entersEncrypted(func(r *livekit.SignalResponse) {
			for _, p := range r.GetUpdate().GetParticipants() {
				if p.DisconnectReason == livekit.DisconnectReason_PARTICIPANT_REMOVED {
					removedAt.Store(new(time.Now()))
				}
			}
		})
		ann := c.visit("lyon", "Ann", m.GuestLink).entersEncrypted(nil)
		host.act("chat/mode", object{"mode": "off"})
		const sent = 200
		for range sent {
			for _, topic := range []string{livekit.KeysTopic, livekit.SealedChatTopic} {
				user := &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: &topic}}
				check(t, ann.SendPacket(false, &livekit.DataPacket{Value: user}))
			}
			time.Sleep(5 * time.Millisecond)
		}
		time.Sleep(propagation)
		received := map[string]int{}
		for _, p := range host.Data() {
			received[p.GetUser().GetTopic()]++
		}
		if keys := received[livekit.KeysTopic]; keys < 60 || keys > sent/2 || received[livekit.SealedChatTopic] > 0 {
			t.Errorf("of %d packets on each topic, the host receives %v", sent, received)
		}

		// The others change their key when they hear of a removal, so it must not wait for a batch.
		ben := c.visit("brest", "Ben", m.GuestLink).entersEncrypted(nil)
		for route, guest := range map[string]*visitor{"hold": ann, "remove": ben} {
			removedAt.Store(nil)
			// The request's own duration varies with Raft's timers, so the limit counts from its end.
			host.expect("", "POST "+route, object{"identity": guest.ownIdentity})
			done := time.Now()
			time.Sleep(propagation)
			if at := removedAt.Load(); at == nil || at.Sub(done) > 50*time.Millisecond {
				t.Errorf("%s ended at %v, and is reported as a removal at %v", route, done, at)
			}
		}
	})
}

func TestKeyMessagesPassOnTheSignallingConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startEncrypted(t, 9603)
		var signalled atomic.Int64
		host := c.visit("paris", "Host", m.HostLink).entersEncrypted(nil)
		ann := c.visit("lyon", "Ann", m.GuestLink).entersEncrypted(func(r *livekit.SignalResponse) {
			signalled.Add(int64(len(r.GetKeyPacket().GetPacket())))
		})
		packet := func(topic string, size int) *livekit.DataPacket {
			user := &livekit.UserPacket{Topic: &topic, Payload: make([]byte, size)}
			return &livekit.DataPacket{Value: &livekit.DataPacket_User{User: user}}
		}
		for _, topic := range []string{livekit.KeysTopic, livekit.SealedChatTopic} {
			raw, err := proto.Marshal(packet(topic, 1))
			check(t, err)
			ann.Send(livekit.Request(&livekit.KeyPacket{Packet: raw}))
		}
		time.Sleep(propagation)
		if got := host.Data(); len(got) != 1 || got[0].ParticipantIdentity != ann.ownIdentity {
			t.Errorf("the host receives %v", got)
		}

		// Two of these fit her allowance.
		for range 3 {
			check(t, host.SendPacket(false, packet(livekit.KeysTopic, 50_000)))
		}
		time.Sleep(propagation)
		if n, rest := signalled.Load()/50_000, len(ann.Data()); n != 2 || rest != 1 {
			t.Errorf("%d answers are signalled, and %d are on the data channel", n, rest)
		}
	})
}

func TestPagesOfAnotherKeyVersionAreToldToReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startEncrypted(t, 9604)
		old := c.visit("paris", "Old", m.GuestLink)
		request := object{"link": old.link, "name": old.name, "encrypted": true}
		old.expect("encryption_unavailable", "POST join", request)
		request["returning"] = true
		old.connectsWith(client.Options{Token: old.expect("", "POST join", request).Token, BuiltInPage: true}, "").OpenData()
		c.visit("lyon", "New", m.GuestLink).entersEncrypted(nil)
		time.Sleep(propagation)
		if got := old.Data(); len(got) != 1 || !strings.Contains(string(got[0].GetUser().GetPayload()), "Reload it") {
			t.Errorf("the old page receives %v", got)
		}
	})
}
