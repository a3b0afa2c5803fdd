package clientview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// client applies participant updates as livekit-client does, ignoring older versions of a known session, and older
// sessions of a known identity.
type client struct {
	Viewer
	known map[string]*livekit.ParticipantInfo
}

func (c *client) receive(messages []*livekit.SignalResponse) {
	for _, m := range messages {
		for _, p := range m.GetUpdate().GetParticipants() {
			old := c.known[p.Identity]
			for _, k := range c.known {
				if p.Identity == "" && k.Sid == p.Sid {
					delete(c.known, k.Identity)
				}
			}
			switch {
			case old != nil && old.Sid != p.Sid && cmp.Or(cmp.Compare(p.JoinedAtMs, old.JoinedAtMs), cmp.Compare(p.Sid, old.Sid)) < 0:
			case p.State == livekit.ParticipantInfo_DISCONNECTED:
				delete(c.known, p.Identity)
			case old == nil || old.Sid != p.Sid || old.Version <= p.Version:
				c.known[p.Identity] = p
			}
		}
	}
}

// Participants change, migrate, lose their nodes and resume in random order. Once all batched updates have been sent, every
// client's view must match the roster.
func TestClientsKnowTheRoster(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := roster.New()
		for _, node := range []string{"lyon", "paris"} {
			if _, err := members.Snapshot(node, &roompb.Roster{Version: 1}); err != nil {
				t.Fatal(err)
			}
		}
		participants, now := NewParticipants(members), time.Unix(1e9, 0)
		clients := []*client{{Viewer: Viewer{Identity: "ann"}}, {Viewer: Viewer{Identity: "zoe"}}}
		for _, c := range clients {
			c.known = make(map[string]*livekit.ParticipantInfo)
		}
		broadcast := func(list []Update) {
			shared := Messages(list, Viewer{})
			for _, c := range clients {
				if Shared(list, c.Viewer) {
					c.receive(shared)
				} else {
					c.receive(Messages(list, c.Viewer))
				}
			}
		}
		versions := map[string]uint64{"lyon": 1, "paris": 1}
		for step := range rapid.IntRange(1, 30).Draw(t, "steps") {
			now = now.Add(time.Duration(rapid.IntRange(0, 1500).Draw(t, "ms")) * time.Millisecond)
			node, who := rapid.SampledFrom([]string{"lyon", "paris"}).Draw(t, "node"), rapid.SampledFrom([]string{"ann", "bob", "eve"}).Draw(t, "who")
			versions[node]++
			delta := &roompb.Roster{Version: versions[node]}
			switch rapid.SampledFrom([]string{"says", "says", "says", "goes", "fails", "resumes", "time"}).Draw(t, "what") {
			case "says":
				info := &livekit.ParticipantInfo{
					Identity: who, Sid: rapid.SampledFrom([]string{"PA_1", "PA_2"}).Draw(t, "session") + who,
					Version: uint32(100*rapid.IntRange(1, 50).Draw(t, "version") + step), Metadata: fmt.Sprint(step),
				}
				info.JoinedAtMs = int64(rapid.IntRange(1, 3).Draw(t, "clock"))
				if rapid.Bool().Draw(t, "publishes") {
					info.Tracks = []*livekit.TrackInfo{{Sid: "TR_" + who}}
				}
				delta.Members = []*roompb.Member{{Info: info, Version: uint64(info.Version), JoinedNs: int64(rapid.IntRange(1, 3).Draw(t, "joined"))}}
				delta.Members[0].Hidden = rapid.IntRange(0, 3).Draw(t, "hidden") == 3
				if rapid.Bool().Draw(t, "resumable") {
					delta.Members[0].History = new(roompb.History)
				}
			case "fails":
				all, _ := participants.Change(members.Forget(node), now)
				broadcast(all)
				if _, err := members.Snapshot(node, delta); err != nil {
					t.Fatal(err)
				}
				continue
			case "goes":
				delta.Gone = []string{who}
			case "resumes":
				c := rapid.SampledFrom(clients).Draw(t, "client")
				self := &livekit.ParticipantInfo{Identity: c.Identity, Sid: "PA_" + c.Identity}
				if m := members.Get(c.Identity); m != nil {
					self = m.Info
				}
				gone, here := participants.Everything(self, Viewer{Identity: self.Identity})
				c.receive(Messages(gone, c.Viewer))
				c.receive(Messages(here, c.Viewer))
				continue
			case "time":
				broadcast(participants.Overdue(now))
				broadcast(participants.Due(now))
				continue
			}
			changes, err := members.Delta(node, delta)
			if err != nil {
				t.Fatal(err)
			}
			all, own := participants.Change(changes, now)
			broadcast(all)
			for _, u := range own {
				for _, c := range clients {
					if c.Identity == u.Identity() {
						c.receive(Messages([]Update{u}, c.Viewer))
					}
				}
			}
		}
		broadcast(participants.Overdue(now.Add(AbsenceTimeout)))
		broadcast(participants.Due(now.Add(AbsenceTimeout)))
		for _, c := range clients {
			for _, m := range members.Members() {
				got := c.known[m.Info.Identity]
				if m.Info.Identity != c.Identity && !m.Hidden && (got == nil || got.Sid != m.Info.Sid || got.Metadata != m.Info.Metadata) {
					t.Fatalf("%s knows %v, want %v", c.Identity, got, m.Info)
				}
			}
			for id := range c.known {
				if id != c.Identity && (members.Get(id) == nil || members.Get(id).Hidden) {
					t.Fatalf("%s still knows %s", c.Identity, id)
				}
			}
		}
	})
}

func TestMessagesAreSplit(t *testing.T) {
	var list []Update
	for i := range 5 {
		list = append(list, Update{info: &livekit.ParticipantInfo{Identity: fmt.Sprint(i), Metadata: strings.Repeat("m", MaxUpdateBytes/3)}})
	}
	messages, total := Messages(list, Viewer{}), 0
	for _, m := range messages {
		total += len(m.GetUpdate().Participants)
		if n := proto.Size(m); n > MaxUpdateBytes+16 {
			t.Errorf("a message of %d bytes", n)
		}
	}
	if len(messages) != 3 || total != 5 {
		t.Errorf("%d messages with %d participants, want 3 with 5", len(messages), total)
	}
}

func speaker(sid string, level float32) *livekit.SpeakerInfo {
	return &livekit.SpeakerInfo{Sid: sid, Level: level, Active: level > 0}
}

// A client receives each speaker change once, and the state of all participants after a resume.
func TestSpeakerUpdatesAreIncremental(t *testing.T) {
	var c Client
	for i, step := range []struct {
		heard   []*livekit.SpeakerInfo
		resumed bool
		coarse  bool
		want    string
	}{
		{heard: nil, want: ""},
		{heard: []*livekit.SpeakerInfo{speaker("a", 0.3), speaker("b", 0.5)}, want: "b=0.5 a=0.3"},
		{heard: []*livekit.SpeakerInfo{speaker("a", 0.3), speaker("b", 0.5)}, want: ""},
		{heard: []*livekit.SpeakerInfo{speaker("b", 0.6)}, want: "b=0.6 a=0"},
		{heard: []*livekit.SpeakerInfo{speaker("a", 0), speaker("b", 0.6)}, resumed: true, want: "b=0.6 a=0"},
		{heard: []*livekit.SpeakerInfo{speaker("b", 0.6)}, want: ""},
		{heard: []*livekit.SpeakerInfo{speaker("a", 0.2), speaker("b", 0.7)}, coarse: true, want: "a=0.2"},
		{heard: []*livekit.SpeakerInfo{speaker("a", 0.4), speaker("b", 0.3)}, coarse: true, want: ""},
		{heard: []*livekit.SpeakerInfo{speaker("b", 0.3)}, coarse: true, want: "a=0"},
		{heard: nil, want: "b=0"},
	} {
		if step.resumed {
			c.Resumed()
		}
		if c.NeedsSilent() != step.resumed {
			t.Errorf("step %d: needs the silent ones: %v", i, c.NeedsSilent())
		}
		var got []string
		for _, s := range c.Speakers(step.heard, !step.coarse).GetSpeakers() {
			got = append(got, fmt.Sprintf("%s=%g", s.Sid, s.Level))
		}
		if strings.Join(got, " ") != step.want {
			t.Errorf("step %d: told %v, want %s", i, got, step.want)
		}
	}
}

// A client receives stream states and permissions only when they change or differ from the default. After a resume, it
// receives every one that it may have missed.
func TestStreamStateAndPermissionUpdatesAreIncremental(t *testing.T) {
	var c Client
	video := func(sid string, paused bool) *livekit.StreamStateInfo {
		s := &livekit.StreamStateInfo{TrackSid: sid}
		if paused {
			s.State = livekit.StreamState_PAUSED
		}
		return s
	}
	videos := func(want int, now ...*livekit.StreamStateInfo) {
		t.Helper()
		if got := len(c.Videos(now...).GetStreamStates()); got != want {
			t.Errorf("told of %d videos, want %d", got, want)
		}
	}
	permission := func(want bool, track string, may bool) {
		t.Helper()
		if got := c.Permission("PA_1", track, may); (got != nil) != want || want && got.Allowed != may {
			t.Errorf("told %v of %s", got, track)
		}
	}
	videos(0, video("a", false))
	videos(1, video("a", false), video("b", true))
	videos(0, video("b", true))
	permission(false, "x", true)
	permission(true, "y", false)
	permission(false, "y", false)
	c.Resumed()
	videos(2, video("a", false), video("b", true))
	videos(0, video("a", false), video("b", true))
	permission(false, "x", true)
	permission(true, "y", true)
	permission(false, "y", true)
	c.Forget(func(sid string) bool { return slices.Contains([]string{"a", "x"}, sid) })
	if len(c.videos) != 1 || len(c.denied) != 0 {
		t.Errorf("still known: %v, %v", c.videos, c.denied)
	}
}
