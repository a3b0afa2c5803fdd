package integration

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node/auth"
	"maille/placement"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/audio"
)

// speaker is a participant that publishes a microphone track.
type speaker struct {
	*Client
	node  string
	sid   string // participant SID
	mic   *client.Published
	level uint8
}

// joinSpeakers joins one speaker per audio level, distributed across the nodes, and publishes their microphones,
// quietest first.
func joinSpeakers(c *Cluster, room string, nodes []string, levels ...uint8) []*speaker {
	c.t.Helper()
	var out []*speaker
	for i, level := range levels {
		s := &speaker{node: nodes[i%len(nodes)], level: level}
		s.Client = c.Join(s.node, room, fmt.Sprintf("speaker-%d", i))
		s.sid = s.Join().Participant.Sid
		out = append(out, s)
	}
	for _, s := range slices.Backward(out) {
		s.mic = s.PublishAudio(s.level)
	}
	return out
}

func (s *speaker) packets(of *speaker) uint64 {
	if r := s.Track(of.mic.Info.Sid); r != nil {
		return r.Packets.Load()
	}
	return 0
}

// audibleSpeakers returns the indexes of the speakers from which s receives packets during d.
func audibleSpeakers(d time.Duration, s *Client, speakers []*speaker) (out []int) {
	listener := &speaker{Client: s}
	var before []uint64
	for _, other := range speakers {
		before = append(before, listener.packets(other))
	}
	time.Sleep(d)
	for i, other := range speakers {
		if listener.packets(other) > before[i] {
			out = append(out, i)
		}
	}
	return out
}

// checkAudible checks that each participant hears the first n speakers in loud other than itself, and no others, with
// no sequence number gaps.
func checkAudible(t *testing.T, when string, speakers []*speaker, n int, loud ...int) {
	t.Helper()
	got := make([][]int, len(speakers))
	done := make(chan struct{})
	for i, s := range speakers {
		go func() {
			got[i] = audibleSpeakers(time.Second, s.Client, speakers)
			done <- struct{}{}
		}()
	}
	for range speakers {
		<-done
	}
	for i, s := range speakers {
		want := slices.DeleteFunc(slices.Clone(loud), func(j int) bool { return j == i })
		want = slices.Sorted(slices.Values(want[:n]))
		if !slices.Equal(got[i], want) {
			t.Errorf("%s: speaker %d at %s hears %v, want %v", when, i, s.node, got[i], want)
		}
		for j, other := range speakers {
			if r := s.Track(other.mic.Info.Sid); r != nil && r.Gaps.Load() > 0 {
				t.Errorf("%s: speaker %d misses %d packets of %d", when, i, r.Gaps.Load(), j)
			}
		}
	}
}

// crossed returns, for each speaker, the number of packets sent over inter-node links.
func crossed(c *Cluster, room string, speakers []*speaker) []uint64 {
	out := make([]uint64, len(speakers))
	for _, x := range crossings(c.Show(speakers[0].node, room)) {
		for i, s := range speakers {
			if s.mic.Info.Sid == x.track {
				out[i] += x.packets
			}
		}
	}
	return out
}

// Eight participants on three nodes publish audio. Everyone hears the three loudest others, and only the shortlist is
// sent between nodes. A participant who gets louder is heard immediately.
func TestLoudestAreHeard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon", "brest"}
		c := Start(t, 21, 20*time.Millisecond, nodes...)
		const room = "town-hall"
		speakers := joinSpeakers(c, room, nodes, 20, 28, 36, 44, 52, 60, 68, 76)
		time.Sleep(3 * time.Second)
		checkAudible(t, "at first", speakers, 3, 0, 1, 2, 3)

		before := crossed(c, room, speakers)
		time.Sleep(2 * time.Second)
		for i, after := range crossed(c, room, speakers) {
			n := after - before[i]
			if i < 3 && n < 150 { // 100 packets to each of two nodes
				t.Errorf("%d packets of speaker %d crossed in two seconds", n, i)
			}
			if i >= audio.ShortlistSize(3) && n > 0 {
				t.Errorf("%d packets of speaker %d crossed, who is not shortlisted", n, i)
			}
		}

		// The quietest speaker gets louder.
		late := speakers[7]
		had := make([]uint64, len(speakers))
		for i, s := range speakers[:7] {
			had[i] = s.packets(late)
		}
		late.mic.SetLevel(18)
		startedAt := time.Now()
		for i, s := range speakers[:7] {
			for s.packets(late) == had[i] && time.Since(startedAt) < time.Second {
				time.Sleep(time.Millisecond)
			}
		}
		if took := time.Since(startedAt); took > 100*time.Millisecond {
			t.Errorf("heard by all after %s, want within 100 ms", took)
		} else {
			t.Logf("heard by all after %s, 20 ms of it between the nodes", took)
		}
		time.Sleep(time.Second)
		checkAudible(t, "after the change", speakers, 3, 7, 0, 1, 2)

		// The three loudest speakers fall silent, and the next loudest are heard.
		for _, i := range []int{0, 1, 7} {
			speakers[i].mic.SetLevel(127)
		}
		time.Sleep(2 * time.Second)
		checkAudible(t, "after three fell silent", speakers, 3, 2, 3, 4, 5)
	})
}

// All nodes report the same active speakers, apart from the propagation delay between them.
func TestSpeakersAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 20 * time.Millisecond
		nodes := []string{"paris", "lyon", "brest"}
		c := Start(t, 24, delay, nodes...)
		speakers := joinSpeakers(c, "debate", nodes, 20, 22, 24, 26, 127, 127)
		time.Sleep(2 * time.Second)
		list := func(s *speaker) (out []int) {
			for i, other := range speakers {
				if s.Speaking(other.sid) {
					out = append(out, i)
				}
			}
			return out
		}
		var apart, longest, sampled time.Duration
		for _, turn := range []struct {
			who   int
			level uint8
			want  []int
		}{
			{0, 20, []int{0, 1, 2, 3}}, {4, 18, []int{0, 1, 2, 3, 4}}, {1, 127, []int{0, 2, 3, 4}}, {0, 60, []int{2, 3, 4}},
		} {
			speakers[turn.who].mic.SetLevel(turn.level)
			for range 600 {
				same := true
				for _, s := range speakers[1:] {
					same = same && slices.Equal(list(s), list(speakers[0]))
				}
				if apart += 5 * time.Millisecond; same {
					apart = 0
				}
				longest = max(longest, apart)
				sampled += 5 * time.Millisecond
				time.Sleep(5 * time.Millisecond)
			}
			if got := list(speakers[0]); !slices.Equal(got, turn.want) {
				t.Errorf("%v speak, want %v", got, turn.want)
			}
		}
		if longest > 2*delay {
			t.Errorf("nodes differ for %s, %s apart", longest, delay)
		}
		t.Logf("nodes differ for at most %s in %s", longest, sampled)
	})
}

// The first word after a long silence is forwarded immediately, with no sequence number gaps.
func TestHeardAfterLongSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon"}
		c := Start(t, 25, 20*time.Millisecond, nodes...)
		speakers := joinSpeakers(c, "retreat", nodes, 20, 127)
		time.Sleep(time.Second)
		speaks, listens := speakers[0], speakers[1]
		for _, silent := range []time.Duration{2 * time.Second, 7 * time.Second, 12 * time.Second, 70 * time.Second} {
			speaks.mic.SetLevel(127)
			time.Sleep(silent)
			had := listens.packets(speaks)
			sent := speaks.mic.Sent[0].Load()
			speaks.mic.SetLevel(30)
			time.Sleep(500 * time.Millisecond)
			got, said := listens.packets(speaks)-had, speaks.mic.Sent[0].Load()-sent
			// Allow for 80 ms of missing audio: two or three packets in flight, plus one before the speaker is
			// selected.
			if got+4 < said {
				t.Errorf("after %s of silence %d packets of %d came", silent, got, said)
			}
		}
		if n := listens.Track(speaks.mic.Info.Sid).Gaps.Load(); n > 0 {
			t.Errorf("%d numbers missing", n)
		}
	})
}

// In a room without a speaker limit, all audio tracks are forwarded.
func TestNoSpeakerLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon"}
		c := Start(t, 22, 20*time.Millisecond, nodes...)
		_, err := c.Nodes["paris"].Node.Placement().Join(t.Context(), placement.Request{
			Room: "choir", Region: "paris", Entry: "paris",
			Settings: &meshpb.RoomSettings{EmptyTimeoutS: 60, Loudest: proto.Uint32(0)},
		})
		check(t, err)
		speakers := joinSpeakers(c, "choir", nodes, 20, 40, 60, 80, 100, 127)
		time.Sleep(2 * time.Second)
		checkAudible(t, "choir", speakers, 5, 0, 1, 2, 3, 4, 5)
	})
}

// A recorder receives all audio tracks, including those on other nodes. This does not increase what other participants
// receive.
func TestRecorderHearsAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon", "brest"}
		c := Start(t, 23, 20*time.Millisecond, nodes...)
		speakers := joinSpeakers(c, "hearing", nodes, 20, 28, 36, 44, 52, 60, 68)
		time.Sleep(2 * time.Second)
		for _, tc := range []struct {
			name   string
			claims auth.Claims
		}{
			{"recorder", auth.Claims{Video: &auth.Grants{RoomJoin: true, Room: "hearing", Recorder: true, Hidden: true}}},
			{"egress", auth.Claims{Kind: "egress", Video: &auth.Grants{RoomJoin: true, Room: "hearing"}}},
			{"agent", auth.Claims{Kind: "agent", Video: &auth.Grants{RoomJoin: true, Room: "hearing"}}},
		} {
			tc.claims.Identity = tc.name
			cl := c.JoinAs("lyon", &tc.claims)
			time.Sleep(2 * time.Second)
			if got := audibleSpeakers(time.Second, cl, speakers); len(got) != len(speakers) {
				t.Errorf("%s hears %v, want all", tc.name, got)
			}
			for i, s := range speakers {
				if r := cl.Track(s.mic.Info.Sid); r != nil && r.Gaps.Load() > 0 {
					t.Errorf("%s misses %d packets of %d", tc.name, r.Gaps.Load(), i)
				}
			}
			checkAudible(t, "beside a "+tc.name, speakers, 3, 0, 1, 2, 3)
		}
		// Audio of unselected speakers is relayed only to nodes with a recorder. Speaker 6 is in paris.
		silent := func() map[string]uint64 {
			to := make(map[string]uint64)
			for _, x := range crossings(c.Show("paris", "hearing")) {
				if x.track == speakers[6].mic.Info.Sid {
					to[x.to] += x.packets
				}
			}
			return to
		}
		before := silent()
		time.Sleep(time.Second)
		after := silent()
		if n := after["lyon"] - before["lyon"]; n < 40 {
			t.Errorf("%d silent packets crossed to the recorders", n)
		}
		if n := after["brest"] - before["brest"]; n > 0 {
			t.Errorf("%d silent packets crossed to where nobody asks for them", n)
		}
	})
}

// checkHears checks that during two seconds the listener receives every packet of the wanted tracks and none of the
// others, and that it has never seen a sequence number gap.
func checkHears(t *testing.T, when string, listener *Client, tracks []*client.Published, want ...int) {
	t.Helper()
	var before []uint64
	for _, p := range tracks {
		before = append(before, listener.Packets(p.Info.Sid))
	}
	time.Sleep(2 * time.Second)
	for i, p := range tracks {
		got := listener.Packets(p.Info.Sid) - before[i]
		if wanted := slices.Contains(want, i); wanted && got < 99 || !wanted && got > 0 {
			t.Errorf("%s: received %d of 100 packets of track %d, want tracks %v", when, got, i, want)
		}
		if r := listener.Track(p.Info.Sid); r != nil && r.Gaps.Load() > 0 {
			t.Errorf("%s: track %d lacks %d sequence numbers", when, i, r.Gaps.Load())
		}
	}
}

// In a room of two, a presenter is heard while playing a louder recording.
func TestPresenterWithTwoAudioTracks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 26, 20*time.Millisecond, "paris", "lyon")
		for _, node := range []string{"paris", "lyon"} {
			presenter, listener := c.Join("paris", node, "presenter"), c.Join(node, node, "listener")
			tracks := []*client.Published{presenter.PublishAudio(18), presenter.PublishAudio(35), listener.PublishAudio(25)}
			time.Sleep(time.Second)
			checkHears(t, "listener in "+node, listener, tracks, 0, 1)
			checkHears(t, "presenter", presenter, tracks, 2)
		}
	})
}

// Listeners hear the loudest of the tracks that they chose, although those are on no node's shortlist.
func TestInterpretersOnOtherNodes(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 27, 20*time.Millisecond, "paris", "lyon", "brest")
		const room = "summit"
		speakers := joinSpeakers(c, room, []string{"paris", "lyon"}, 16, 16, 16, 23, 23, 30, 37, 44, 51)
		var tracks []*client.Published
		var sids []string
		for _, s := range speakers {
			tracks, sids = append(tracks, s.mic), append(sids, s.mic.Info.Sid)
		}
		all := c.Join("brest", room, "all")
		for _, node := range []string{"lyon", "brest"} {
			listener := c.JoinWith(node, room, "in-"+node, client.Options{NoAutoSubscribe: true})
			step := func(when string, want ...int) {
				t.Helper()
				time.Sleep(1500 * time.Millisecond)
				checkHears(t, node+", "+when, listener, tracks, want...)
			}
			listener.Subscribe(true, sids[7])
			step("one interpreter", 7)
			speakers[7].Mute(sids[7], true) // the test client keeps sending
			step("muted")
			speakers[7].Mute(sids[7], false)
			listener.Subscribe(true, sids[5:]...)
			step("four interpreters", 5, 6, 7)
			listener.Subscribe(false, sids[5])
			step("three interpreters", 6, 7, 8)
		}
		checkHears(t, "subscribed to everything", all, tracks, 0, 1, 2)

		// Disabling a track frees its slot like unsubscribing does.
		for _, want := range [][]int{{5, 6, 7}, {0, 1, 2}, {5, 6, 7}} {
			all.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{
				TrackSetting: &livekit.UpdateTrackSettings{TrackSids: sids[:5], Disabled: want[0] == 5},
			}})
			time.Sleep(1500 * time.Millisecond)
			checkHears(t, "disabling and enabling the floor", all, tracks, want...)
		}
	})
}
