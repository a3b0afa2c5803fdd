package integration

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node/auth"
	"maille/proto/livekit"
)

var models = map[string]client.Model{
	"Swift": client.Swift, "Android": client.Android, "Flutter": client.Flutter, "Safari": client.Safari,
	"Rust": client.Rust,
}

// modelCall is a call between ann, a modelled SDK served by paris at an RTT of 40 ms, and bob on lyon. Both publish
// audio and video.
type modelCall struct {
	*Cluster
	ann                  *client.App
	bob                  *Client
	annTracks, bobTracks []string
	entry                atomic.Pointer[Member]   // the node that ann's load balancer selects
	socket               atomic.Pointer[net.Conn] // ann's latest signalling connection
}

func startModelCall(t *testing.T, m client.Model) *modelCall {
	c := &modelCall{Cluster: Start(t, 71, 10*time.Millisecond, "paris", "lyon", "brest")}
	c.bob = c.Join("lyon", "standup", "bob")
	c.bobTracks = []string{c.bob.PublishAudio(20).Info.Sid, c.bob.PublishVideo(1, 30, 400).Info.Sid}
	host := c.newHost("mobile")
	for region := range c.Nodes {
		c.Net.Path("mobile", region, sim.Path{Delay: 20 * time.Millisecond})
	}
	c.entry.Store(c.Nodes["paris"])
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	var err error
	c.ann, c.annTracks, err = client.StartApp(ctx, m, client.Options{
		URL: "ws://balancer", Token: c.Token(defaultClaims("ann", "standup")), Net: host.Pion(),
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			conn, err := host.DialContext(ctx, network, c.entry.Load().Host.IP().String()+":7880")
			c.socket.Store(&conn)
			return conn, err
		},
	})
	check(t, err)
	t.Cleanup(func() { _ = c.ann.Close() })
	c.awaitMedia(time.Second)
	time.Sleep(time.Second) // wait for a refreshed token that lists her tracks
	return c
}

// awaitMedia waits until new packets of all four tracks arrive.
func (c *modelCall) awaitMedia(limit time.Duration) {
	c.t.Helper()
	counts := func() [4]uint64 {
		ann := Client{c.ann.Client(), c.Cluster}
		return [4]uint64{ann.Packets(c.bobTracks[0]), ann.Packets(c.bobTracks[1]), c.bob.Packets(c.annTracks[0]), c.bob.Packets(c.annTracks[1])}
	}
	for deadline := time.Now().Add(limit); ; {
		before := counts()
		time.Sleep(100 * time.Millisecond)
		check(c.t, c.ann.Err())
		after, flowing := counts(), true
		for i := range after {
			flowing = flowing && after[i] > before[i]
		}
		if flowing {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("no media within %v: packets of ann's audio and video subscriptions, then bob's, went from %v to %v", limit, before, after)
		}
	}
}

// recovers injects a fault, and checks that ann resumes once, on paris or on another node, and that media flows in both
// directions within limit.
func (c *modelCall) recovers(limit time.Duration, moves bool, fault func()) {
	c.t.Helper()
	startedAt, resumes, before := time.Now(), c.ann.Resumes.Load(), c.ann.Client()
	description := before.Publisher().CurrentRemoteDescription().SDP
	fault()
	c.waitFor(time.Minute, "the answer to ann's ICE restart", func() bool {
		check(c.t, c.ann.Err())
		now := c.ann.Client().Publisher().CurrentRemoteDescription()
		return now != nil && now.SDP != description
	})
	c.awaitMedia(5 * time.Second)
	took := time.Since(startedAt)
	if c.t.Logf("media flows after %v", took); took > limit {
		c.t.Errorf("want media within %v", limit)
	}
	time.Sleep(4 * time.Second) // an incomplete takeover would time out
	c.awaitMedia(0)
	info := c.bob.Participants()["ann"]
	if sid, node := before.Join().Participant.Sid, livekit.NodeOf(info); info.GetSid() != sid || (node != "paris") != moves {
		c.t.Errorf("ann is %s on %s, and was %s on paris", info.GetSid(), node, sid)
	}
	if n := c.ann.Resumes.Load() - resumes; n != 1 {
		c.t.Errorf("ann resumed %d times, want 1", n)
	}
}

// resumeThrough breaks ann's signalling connection. She stays on paris.
func (c *modelCall) resumeThrough(entry string) {
	c.t.Helper()
	c.entry.Store(c.Nodes[entry])
	c.recovers(1500*time.Millisecond, false, func() { _ = (*c.socket.Load()).Close() })
}

// forEachModel runs f with the model named sample and, if fasttest.Full, with the others too.
func forEachModel(t *testing.T, sample string, f func(c *modelCall, name string)) {
	for name, m := range fasttest.SampleMap(sample, models) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { f(startModelCall(t, m), name) })
		})
	}
}

func TestModelResumesOnSameNode(t *testing.T) {
	forEachModel(t, "Safari", func(c *modelCall, _ string) { c.resumeThrough("paris") })
}

func TestModelLeavesDrainingNode(t *testing.T) {
	forEachModel(t, "Rust", func(c *modelCall, _ string) {
		drained := make(chan struct{})
		defer func() { <-drained }()
		c.recovers(2500*time.Millisecond, true, func() {
			go func() {
				defer close(drained)
				c.Nodes["paris"].Node.Drain(c.t.Context())
			}()
		})
	})
}

// ann's load balancer is slow to notice the drain, so she resumes through paris, which then closes her socket again.
func TestModelLeavesStoppingNode(t *testing.T) {
	forEachModel(t, "Rust", func(c *modelCall, _ string) {
		paris, sid := c.Nodes["paris"].Node, c.ann.Client().Join().Participant.Sid
		paris.Drain(c.t.Context())
		c.entry.Store(c.Nodes["brest"])
		check(c.t, paris.Close())
		c.keptSession(sid, 2)
	})
}

// The drain starts while ann is resuming.
func TestModelIsDrainedWhileResuming(t *testing.T) {
	forEachModel(t, "Rust", func(c *modelCall, _ string) {
		sid := c.ann.Client().Join().Participant.Sid
		_ = (*c.socket.Load()).Close()
		c.Nodes["paris"].Node.Drain(c.t.Context())
		c.keptSession(sid, 2)
	})
}

// keptSession checks that ann has left paris with her session and her media, after the given number of resumes.
func (c *modelCall) keptSession(sid string, resumes int32) {
	c.t.Helper()
	time.Sleep(time.Second)
	c.awaitMedia(3 * time.Second)
	info := c.bob.Participants()["ann"]
	if n := c.ann.Resumes.Load(); info.GetSid() != sid || livekit.NodeOf(info) == "paris" || n != resumes {
		c.t.Errorf("ann is %s on %s after %d resumes, want %s elsewhere after %d", info.GetSid(),
			livekit.NodeOf(info), n, sid, resumes)
	}
}

// The host resets the signalling connection, so ann resumes before the other nodes have noticed the crash.
func TestModelSurvivesNodeCrash(t *testing.T) {
	forEachModel(t, "Android", func(c *modelCall, _ string) {
		c.entry.Store(c.Nodes["brest"])
		c.recovers(2*time.Second, true, func() { c.Crash("paris") })
	})
}

// The entry node notices that the media node's host has failed, and closes the signalling connection.
func TestModelSurvivesHostFailureBehindEntryNode(t *testing.T) {
	forEachModel(t, "Swift", func(c *modelCall, _ string) {
		c.resumeThrough("brest")
		c.recovers(3*time.Second, true, func() { c.Kill("paris") })
	})
}

// Nothing notifies ann, so her SDK's timeouts dominate. Swift sends no pings after its first resume, and therefore
// arrives at the new node with a disconnected transport.
func TestModelSurvivesHostFailure(t *testing.T) {
	limits := map[string]time.Duration{
		"Swift": 9 * time.Second, "Android": 19 * time.Second, "Flutter": 6 * time.Second, "Safari": 6 * time.Second,
		"Rust": 6 * time.Second,
	}
	forEachModel(t, "Flutter", func(c *modelCall, name string) {
		c.resumeThrough("paris")
		c.entry.Store(c.Nodes["brest"])
		c.recovers(limits[name], true, func() { c.Kill("paris") })
	})
}

// Safari gets an unused m-line for every track.
func TestSafariGetsUnusedSections(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(72, 0, "paris")
		checkUnusedSections(t, c, "safari", defaultClaims("ann", "standup"))
	})
}

// With sync_streams and two peer connections, Chromium would take a track for the first one that its m-line carried.
func TestSyncedStreamsGetUnusedSections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		claims := defaultClaims("ann", "standup")
		claims.RoomConfig = []byte(`{"syncStreams": true}`)
		checkUnusedSections(t, Start(t, 72, 0, "paris"), "chrome", claims)
	})
}

// checkUnusedSections opens a room with claims, subscribes to a track repeatedly, and fails if an m-line is reused.
func checkUnusedSections(t *testing.T, c *Cluster, browser string, claims *auth.Claims) {
	var mid atomic.Value // of bob's track in the node's latest description
	ann := c.join("paris", "paris", "?browser="+browser, client.Options{
		Token: c.Token(claims), SDK: livekit.ClientInfo_JS, Browser: browser, NoAutoSubscribe: true,
		OnSignal: func(m *livekit.SignalResponse) {
			if d := cmp.Or(m.GetOffer(), m.GetAnswer()); d != nil {
				mid.Store(strings.Join(slices.Collect(maps.Keys(d.MidToTrackId)), ","))
			}
		},
	})
	sid := c.Join("paris", "standup", "bob").PublishAudio(20).Info.Sid
	var used []any
	for range 6 { // more than the spare m-lines of the first offer
		ann.Subscribe(true, sid)
		ann.WaitPackets(sid, 5)
		if slices.Contains(used, mid.Load()) {
			t.Fatalf("mid %v is reused after %v", mid.Load(), used)
		}
		used = append(used, mid.Load())
		ann.Subscribe(false, sid)
		ann.Wait("the m-line to become inactive", func() bool { return mid.Load() == "" })
		ann.Forget(sid)
	}
}
