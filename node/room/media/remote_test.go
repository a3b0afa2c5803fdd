package media

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/node/limits/rejection"
	"maille/node/room/exchange"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	roompb "maille/proto/room"
	"maille/relay"
	"maille/relay/link"
	"maille/relay/track"
)

// fakeNode is a Node whose links the test can bring up and down.
type fakeNode struct {
	mu    sync.Mutex // guards the fields below
	down  []string
	pulls []*pull
}

// pull is a fake Upstream for a track pulled from another node.
type pull struct {
	from   string
	done   chan struct{}
	closed bool
}

func (p *pull) Demand(relay.LayerSet)   {}
func (p *pull) Keyframe(uint8)          {}
func (p *pull) Resend(uint8, []uint16)  {}
func (p *pull) Done() <-chan struct{}   { return p.done }
func (p *pull) Stats() link.StreamStats { return link.StreamStats{} }
func (p *pull) Close() {
	if !p.closed {
		p.closed = true
		close(p.done)
	}
}

func (l *fakeNode) Self() string                       { return "l2" }
func (l *fakeNode) Region() string                     { return "lyon" }
func (l *fakeNode) RegionOf(string) string             { return "" }
func (l *fakeNode) Draining(string) bool               { return false }
func (l *fakeNode) Standbys(*meshpb.Room) []string     { return nil }
func (l *fakeNode) Responsive(node string) bool        { return l.Linked(node) }
func (l *fakeNode) Gateways(nodes []string) []string   { return nodes }
func (l *fakeNode) Now() time.Time                     { return time.Now() }
func (l *fakeNode) AgreedNow() time.Time               { return time.Now() }
func (l *fakeNode) Refuse(rejection.Reason)            {}
func (l *fakeNode) Revoke(string, relay.TrackID)       {}
func (l *fakeNode) Send(string, string, []byte) error  { return nil }
func (l *fakeNode) Offer(string, string, []byte) error { return nil }

func (l *fakeNode) Linked(node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.Contains(l.down, node)
}

func (l *fakeNode) Pull(from, _ string, into *track.Track) Upstream {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := &pull{from: from, done: make(chan struct{})}
	l.pulls = append(l.pulls, p)
	into.SetSource(p)
	return p
}

func (l *fakeNode) set(down ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = down
}

// open returns the nodes from which tracks are currently being pulled.
func (l *fakeNode) open() (out []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range l.pulls {
		if !p.closed {
			out = append(out, p.from)
		}
	}
	return out
}

// emptyRoom is a room without participants.
type emptyRoom struct{ exchange.Room }

func (emptyRoom) Members() []*roompb.Member { return nil }
func (emptyRoom) Greet(string)              {}
func (emptyRoom) Renewed(string)            {}

// loop stands in for a room's loop: it runs functions one at a time and reroutes tracks on link changes.
type loop struct {
	mu     sync.Mutex // held while a function runs
	tracks *Tracks
	ended  bool
}

func (l *loop) post(f func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.ended {
		f()
	}
	return !l.ended
}

func (l *loop) linkChanged() { l.post(l.tracks.Route) }

// upstreams runs a test in which a node in region lyon pulls a track published on node p1. The region's gateway is node
// l1.
func upstreams(t *testing.T, f func(l *fakeNode, r *loop, is func(when string, from ...string))) {
	synctest.Test(t, func(t *testing.T) {
		l, r, log := new(fakeNode), new(loop), slog.New(slog.DiscardHandler)
		record := &meshpb.Room{Name: "standup", Sid: "RM_1", Epoch: 1, Serving: map[string]*meshpb.NodeList{
			"paris": {Nodes: []string{"p1"}}, "lyon": {Nodes: []string{"l1", "l2"}},
		}, Settings: new(meshpb.RoomSettings)}
		members := roster.New()
		x := exchange.New(l, emptyRoom{}, members, record, log)
		r.tracks = NewTracks(l, record, members, x, r.post, log)
		r.post(func() {
			x.Place(record)
			m := &roster.Member{Node: "p1", Member: &roompb.Member{Info: &livekit.ParticipantInfo{Identity: "ann"}, Tracks: []*roompb.TrackFacts{{Sid: "TR_1", Mime: "video/VP8"}}}}
			r.tracks.acquire(m, &livekit.TrackInfo{Sid: "TR_1", Type: livekit.TrackType_VIDEO}, "TR_1").track.Attach(discardSink{}, relay.AllLayers)
		})
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			for tick := time.NewTicker(400 * time.Millisecond); ; {
				select {
				case <-tick.C:
					r.linkChanged()
				case <-ctx.Done():
					tick.Stop()
					return
				}
			}
		}()
		f(l, r, func(when string, from ...string) {
			t.Helper()
			synctest.Wait()
			if got := l.open(); !slices.Equal(got, from) {
				t.Errorf("%s: taken from %v, want %v", when, got, from)
			}
		})
		cancel()
		synctest.Wait()
		r.post(func() { r.tracks.Close(); r.ended = true })
		synctest.Wait()
		if got := l.open(); len(got) > 0 {
			t.Errorf("the room has closed but still pulls from %v", got)
		}
	})
}

type discardSink struct{}

func (discardSink) Push(*relay.Packet) {}
func (discardSink) Clock(relay.Clock)  {}
func (discardSink) Close()             {}

// When a better route appears, the old upstream stays open during the handover and is closed afterwards.
func TestRouteHandoverOverlaps(t *testing.T) {
	upstreams(t, func(l *fakeNode, r *loop, is func(string, ...string)) {
		is("at first", "l1")
		l.set("l1")
		r.linkChanged()
		is("the gateway is cut off, its session not over yet", "l1", "p1")
		time.Sleep(handoverDuration + time.Second)
		is("later", "p1")
		l.set()
		r.linkChanged()
		is("the gateway is back", "p1", "l1")
		time.Sleep(handoverDuration / 2)
		l.set("l1")
		r.linkChanged()
		is("the gateway is down again, the previous upstream is still open", "p1")
		time.Sleep(handoverDuration + time.Second)
		is("at last", "p1")
	})
}

// After a refusal or a lost link, the next route is tried immediately.
func TestRefusalReroutesImmediately(t *testing.T) {
	upstreams(t, func(l *fakeNode, _ *loop, is func(string, ...string)) {
		is("at first", "l1")
		l.pulls[0].Close() // the gateway revokes the track
		is("refused", "p1")
		l.pulls[1].Close()
		is("by both", []string(nil)...)
		time.Sleep(refusalBackoff.Initial + time.Second)
		is("asked again", "l1")
	})
}

// A gateway that cannot reach the origin is retried with exponential backoff, and the working route stays open during
// each retry.
func TestRetriesKeepWorkingRoute(t *testing.T) {
	upstreams(t, func(l *fakeNode, _ *loop, is func(string, ...string)) {
		for range 3000 {
			l.mu.Lock()
			newest := l.pulls[len(l.pulls)-1]
			l.mu.Unlock()
			if newest.from == "l1" {
				newest.Close() // the gateway refuses the request
			}
			time.Sleep(100 * time.Millisecond)
		}
		is("after five minutes", "p1")
		asked := make(map[string]int)
		for _, p := range l.pulls {
			asked[p.from]++
		}
		if asked["p1"] != 1 || asked["l1"] < 5 || asked["l1"] > 20 {
			t.Errorf("asked %v times; want p1 once and l1 now and then", asked)
		}
	})
}

// A track stays open for a subscriber whose media connection is slow to establish.
func TestTrackWaitsForConnectingClient(t *testing.T) {
	upstreams(t, func(l *fakeNode, r *loop, is func(string, ...string)) {
		s := &Subscriber{peer: new(rtc.Peer), subs: map[relay.TrackID]*subscription{"TR_2": {}}}
		r.post(func() {
			r.tracks.subscribers[s] = true
			m := &roster.Member{Node: "p1", Member: &roompb.Member{Info: new(livekit.ParticipantInfo), Tracks: []*roompb.TrackFacts{{Sid: "TR_2", Mime: "video/VP8"}}}}
			r.tracks.acquire(m, &livekit.TrackInfo{Sid: "TR_2", Type: livekit.TrackType_VIDEO}, "TR_2")
		})
		time.Sleep(2 * lingerDuration)
		is("while it connects", "l1", "l1")
		r.post(func() { delete(r.tracks.subscribers, s) })
		time.Sleep(lingerDuration + time.Second)
		is("after it left", "l1")
	})
}

// A track stays open for a subscriber that is slow to answer the offer for it.
func TestTrackWaitsForAnswer(t *testing.T) {
	upstreams(t, func(l *fakeNode, r *loop, is func(string, ...string)) {
		network := sim.New(1)
		defer network.Close()
		udp, _ := network.Host("node", "", "10.0.0.1").ListenPacket("udp4", "10.0.0.1:7882")
		engine, _ := rtc.NewEngine(rtc.Config{UDP: udp, Log: slog.New(slog.DiscardHandler)})
		peer, _ := engine.NewPeer(ignoredStates{}, rtc.Options{})
		_ = engine.Close() // the peer is no longer connecting
		s := &Subscriber{peer: peer, subs: map[relay.TrackID]*subscription{"TR_2": {sub: new(rtc.Subscriber)}}}
		r.post(func() {
			r.tracks.subscribers[s] = true
			m := &roster.Member{Node: "p1", Member: &roompb.Member{Info: new(livekit.ParticipantInfo), Tracks: []*roompb.TrackFacts{{Sid: "TR_2", Mime: "video/VP8"}}}}
			r.tracks.acquire(m, &livekit.TrackInfo{Sid: "TR_2", Type: livekit.TrackType_VIDEO}, "TR_2")
		})
		time.Sleep(2 * lingerDuration)
		is("while it negotiates", "l1", "l1")
		r.post(func() { delete(r.tracks.subscribers, s) })
		time.Sleep(lingerDuration + time.Second)
		is("after it left", "l1")
	})
}

type ignoredStates struct{ rtc.Handler }

func (ignoredStates) State(rtc.State, error) {}

// When the origin fails, other nodes are asked to relay its tracks. If the publisher then resumes on one of them, that
// node's refusal does not delay the track, whether it arrives before or after the roster change.
func TestNewOriginIsAskedDespiteRefusal(t *testing.T) {
	for _, refusedFirst := range []bool{true, false} {
		upstreams(t, func(l *fakeNode, r *loop, is func(string, ...string)) {
			l.set("p1")
			relayed := l.pulls[0]
			if refusedFirst {
				relayed.Close()
				is("refused")
			}
			r.post(func() {
				ann := &roompb.Member{
					Info:   &livekit.ParticipantInfo{Identity: "ann", Sid: "PA_1", Tracks: []*livekit.TrackInfo{{Sid: "TR_1"}}},
					Tracks: []*roompb.TrackFacts{{Sid: "TR_1", Mime: "video/VP8"}},
				}
				if _, err := r.tracks.roster.Snapshot("l1", &roompb.Roster{Members: []*roompb.Member{ann}}); err != nil {
					t.Error(err)
				}
				r.tracks.follow(roster.Change{Old: &roster.Member{Node: "p1", Member: ann}})
				relayed.Close()
			})
			is("the publisher has resumed", "l1")
		})
	}
}
