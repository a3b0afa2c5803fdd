package attack

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/bench/integration"
	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
)

// joinWithMetadataGrant joins a client to the victims' room with permission to update its own metadata.
func (s *fixture) joinWithMetadataGrant(identity string) *integration.Client {
	yes := true
	return s.joinAs(&auth.Claims{Identity: identity, Name: identity, Video: &auth.Grants{
		RoomJoin: true, Room: victims, CanUpdateOwnMetadata: &yes,
	}})
}

// signalled returns the number of signalling bytes that the node has sent to the victims.
func (s *fixture) signalled() uint64 {
	return s.c.Net.Stats("node-"+node, "client-1").StreamBytes + s.c.Net.Stats("node-"+node, "client-2").StreamBytes
}

// A participant with very large metadata mutes and unmutes as fast as it can. Without a limit, each change would
// broadcast all of the metadata. The others receive the last change and only a few of the earlier ones.
func TestUpdateFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		eve := s.joinWithMetadataGrant("eve")
		a := eve.PublishAudio(100)
		eve.Send(update("", strings.Repeat("m", 60<<10), map[string]string{"a": strings.Repeat("a", 60<<10)}))
		time.Sleep(time.Second)
		before := s.signalled()
		for i := range 1000 {
			eve.Send(mute(a.Info.Sid, i%2 == 0))
			time.Sleep(10 * time.Millisecond)
		}
		eve.Send(mute(a.Info.Sid, true))
		// The limit is 32 kB per second per victim, with a burst of 256 kB. The remainder allows for other messages.
		if got, limit := s.signalled()-before, uint64(2*(10*32<<10+256<<10+128<<10+64<<10)); got > limit {
			t.Errorf("%d bytes of updates in 10 s, want at most %d", got, limit)
		}
		s.wantRefused("news", 500)
		time.Sleep(10 * time.Second)
		for _, c := range []*integration.Client{s.ann, s.bob} {
			if p := c.Participants()["eve"]; p == nil || !p.Tracks[0].Muted {
				t.Errorf("the last change was not delivered: %v", p.GetTracks())
			}
		}
	})
}

func mute(sid string, muted bool) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: muted}}}
}

func update(name, metadata string, attributes map[string]string) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
		UpdateMetadata: &livekit.UpdateParticipantMetadata{Name: name, Metadata: metadata, Attributes: attributes},
	}}
}

// Names, metadata, attributes, track settings and permissions that exceed their limits are rejected and not forwarded.
func TestOversizedFields(t *testing.T) {
	runAttack(t, func(s *fixture) {
		eve := s.joinWithMetadataGrant("eve")
		long := strings.Repeat("x", 300)
		many := make([]string, 5000)
		for i := range many {
			many[i] = fmt.Sprintf("TR_%05d", i)
		}
		huge := make([]string, 200)
		for i := range huge {
			huge[i] = fmt.Sprintf("TR_%d%s", i, strings.Repeat("y", 2000))
		}
		permission := &livekit.SubscriptionPermission{}
		for i := range 2000 {
			permission.TrackPermissions = append(permission.TrackPermissions, &livekit.TrackPermission{ParticipantIdentity: fmt.Sprint(i)})
		}
		for _, m := range []*livekit.SignalRequest{
			update(long, "", nil),
			update("", strings.Repeat("m", 513<<10), nil),
			update("", "", map[string]string{"k": strings.Repeat("v", 65<<10)}),
			{Message: &livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{TrackSids: huge, Subscribe: true}}},
			{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: huge}}},
			// Settings for thousands of tracks in one message are accepted, and cost only the memory for their SIDs.
			{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{TrackSids: many}}},
			{Message: &livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: permission}},
			{Message: &livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: &livekit.SubscriptionPermission{
				TrackPermissions: []*livekit.TrackPermission{{ParticipantIdentity: strings.Repeat("z", 100<<10)}},
			}}},
		} {
			eve.Send(m)
		}
		time.Sleep(5 * time.Second)
		s.wantRefused("name", 3+2*200+2)
		if p := s.ann.Participants()["eve"]; p == nil || p.Name != "eve" || p.Metadata != "" || len(p.Attributes) > 1 {
			t.Errorf("ann sees %v", p)
		}
	})
}

// A client announces 10,000 tracks without sending media. Some have an unknown kind, and one has a 1 MB description.
func TestPendingTrackFlood(t *testing.T) {
	fasttest.OnlyIfFull(t)
	runAttack(t, func(s *fixture) {
		eve := s.join(victims, "eve")
		for i := range 10000 {
			eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
				Cid: fmt.Sprint("cid-", i), Type: livekit.TrackType(i % 3), Name: "flood",
			}}})
		}
		var layers []*livekit.VideoLayer
		for i := range 50000 {
			layers = append(layers, &livekit.VideoLayer{Width: uint32(i)})
		}
		eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
			Cid: "huge", Type: livekit.TrackType_VIDEO, Layers: layers,
		}}})
		time.Sleep(2 * time.Minute)
		s.wantRefused("track", 6600)
	})
}

// A participant joins repeatedly with the same token, starting a new session each time.
func TestJoinFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		token := s.c.Token(&auth.Claims{Identity: "eve", Video: &auth.Grants{RoomJoin: true, Room: victims}})
		refused := 0
		for range 100 {
			if s.upgradeStatus("", token) == 429 {
				refused++
			}
			time.Sleep(20 * time.Millisecond)
		}
		if refused < 80 {
			t.Errorf("%d of 100 joins refused", refused)
		}
		s.wantRefused("session", 80)
		time.Sleep(20 * time.Second) // let the accepted sessions time out
	})
}

// A client resumes its own session as fast as it can. Each resume would restart ICE.
func TestResumeFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		eve := s.join(victims, "eve")
		token := s.c.Token(&auth.Claims{Identity: "eve", Video: &auth.Grants{RoomJoin: true, Room: victims}})
		sid := url.QueryEscape(eve.Join().Participant.Sid)
		for range 60 {
			s.upgradeStatus("&reconnect=1&sid="+sid, token)
			time.Sleep(time.Second)
		}
		// eve answers none of the ICE restarts, so her media fails after a few seconds and her session ends.
		s.wantRefused("restart", 5)
		time.Sleep(time.Minute)
	})
}

// Names may contain characters that are special in paths, queries, logs or HTML. They are passed on unchanged and never
// appear in a metric label. The logger quotes them.
func TestNames(t *testing.T) {
	runAttack(t, func(s *fixture) {
		for _, name := range []string{
			"../../etc/passwd", "a/b", "a%2fb", "..", "nul\x00byte", "line\r\nbreak: forged", "\u202etxt.exe", "é", "e\u0301",
			"🦊🦊🦊", "'; DROP TABLE rooms;--", `{job="x"} or vector(1)`, "<script>alert(1)</script>", "*", " ", "%s%n%d", "\x1b[31mred",
			strings.Repeat("n", signal.MaxName),
		} {
			c := s.joinAs(&auth.Claims{
				Identity: name, Name: name, Metadata: name, Attributes: map[string]string{name: name},
				Video: &auth.Grants{RoomJoin: true, Room: name},
			})
			if p := c.Join().Participant; p.Identity != name || p.Name != name || p.Metadata != name || c.Join().Room.Name != name {
				t.Errorf("%q came back as %q in %q", name, p.Identity, c.Join().Room.Name)
			}
			for metric := range s.c.Metrics(node) {
				if strings.Contains(metric, name) && len(name) > 2 {
					t.Errorf("%q is in the metric %s", name, metric)
				}
			}
			s.check(c.Close())
		}
		for _, long := range []*auth.Claims{
			{Identity: strings.Repeat("n", signal.MaxName+1), Video: &auth.Grants{RoomJoin: true, Room: "lobby"}},
			{Identity: "eve", Video: &auth.Grants{RoomJoin: true, Room: strings.Repeat("é", signal.MaxName/2+1)}},
		} {
			if status := s.upgradeStatus("", s.c.Token(long)); status != 400 {
				t.Errorf("a name that is too long: status %d", status)
			}
		}
	})
}
