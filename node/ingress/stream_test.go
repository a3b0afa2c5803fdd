package ingress

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/proto/livekit"
)

const (
	inactive   = livekit.IngressState_ENDPOINT_INACTIVE
	publishing = livekit.IngressState_ENDPOINT_PUBLISHING
	failed     = livekit.IngressState_ENDPOINT_ERROR
)

func TestStreamIsVisibleAndControlledFromAnyNode(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a, b := f.start("a"), f.start("b")
		in := a.mustCreate(studio())
		id, update := in.IngressId, &livekit.UpdateIngressRequest{IngressId: in.IngressId, ParticipantName: "Studio"}
		e := b.mustConnect(in.StreamKey)
		if state := a.wantStatus(id, publishing); state.RoomId != "RM_1" || len(state.Tracks) != 1 || state.StartedAt == 0 {
			t.Errorf("state: %v", state)
		}
		e.hangUp <- errors.New("bad frame")
		if state := a.wantStatus(id, failed); state.Error != "bad frame" || state.EndedAt == 0 {
			t.Errorf("state: %v", state)
		}
		if text := fmt.Sprint(f.events, f.log.String()); strings.Contains(text, in.StreamKey) {
			t.Errorf("the stream key is in a webhook or the log: %s", text)
		}
		f.wantEvents("started", "ended ERROR")
		_, err := a.update(f.t.Context(), update)
		f.check(err)
		b.wantStatus(id, inactive)

		e = b.mustConnect(in.StreamKey)
		_, err = a.update(f.t.Context(), update)
		if f.check(err); e.connected() {
			t.Error("the encoder is still connected after an update")
		}
		f.wantEvents("started", "ended INACTIVE")

		e = b.mustConnect(in.StreamKey)
		_, err = a.delete(f.t.Context(), &livekit.DeleteIngressRequest{IngressId: id})
		if f.check(err); e.connected() || len(a.streams.List("")) > 0 {
			t.Errorf("after the deletion: connected %t, entries %v", e.connected(), a.streams.List(""))
		}
		f.wantEvents("started", "ended INACTIVE")
		if _, err := b.connect(in.StreamKey); !errors.Is(err, errUnknownKey) {
			t.Errorf("the key of a deleted ingress: %v", err)
		}
	})
}

func TestNewestEncoderWins(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a, b := f.start("a"), f.start("b")
		in := a.mustCreate(studio())
		f.net.SetQuorum(false)
		previous := b.mustConnect(in.StreamKey)
		for _, n := range []*testNode{a, a, b} {
			next := n.mustConnect(in.StreamKey)
			if previous.connected() || !next.connected() || a.wantStatus(in.IngressId, publishing).ResourceId != next.resource {
				t.Errorf("the encoder on node %s has not replaced the previous one", n.self)
			}
			previous = next
		}
		previous.hangUp <- nil
		f.wantEvents("started", "started", "started", "started", "ended INACTIVE")
	})
}

func TestNodeFailure(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a, b, c := f.start("a"), f.start("b"), f.start("c")
		lost, back := a.mustCreate(studio()), a.mustCreate(studio())
		cutOff := c.mustConnect(lost.StreamKey)
		c.mustConnect(back.StreamKey)
		f.wantEvents("started", "started")

		f.net.Cut("a", "c")
		time.Sleep(time.Minute)
		a.wantStatus(lost.IngressId, publishing) // one broken link is not a failure

		f.net.Cut("b", "c")
		returned := b.mustConnect(back.StreamKey)
		time.Sleep(3 * time.Second)
		b.wantStatus(lost.IngressId, inactive)
		a.wantStatus(back.IngressId, publishing)
		f.wantEvents("started")
		time.Sleep(time.Minute)
		f.wantEvents("ended INACTIVE")

		f.net.Heal("a", "c")
		f.net.Heal("b", "c")
		time.Sleep(time.Minute)
		if !cutOff.connected() || !returned.connected() || len(c.Service.running) != 1 {
			t.Errorf("after the partition: cut off %t, returned %t, %v", cutOff.connected(), returned.connected(), c.Stats())
		}
		a.wantStatus(lost.IngressId, publishing)
		f.wantEvents("started")
	})
}

func TestRunningStreamCorrectsReportsOfItsEnd(t *testing.T) {
	// Each case runs while c, which has the encoder, is cut off. It returns the encoder that must stay connected.
	for name, during := range map[string]func(f *fixture, b *testNode, key string, e *encoder) *encoder{
		"the cut-off node writes last": func(_ *fixture, _ *testNode, _ string, e *encoder) *encoder {
			time.Sleep(2 * time.Minute)
			e.measure(nil, &livekit.InputVideoState{AverageBitrate: 1})
			return e
		},
		"a newer stream has ended": func(_ *fixture, b *testNode, key string, e *encoder) *encoder {
			b.mustConnect(key).hangUp <- nil
			return e
		},
		"the replaced stream ends last": func(_ *fixture, b *testNode, key string, e *encoder) *encoder {
			next := b.mustConnect(key)
			e.hangUp <- nil
			return next
		},
	} {
		inBubble(t, func(f *fixture) {
			a, b, c := f.start("a"), f.start("b"), f.start("c")
			in := a.mustCreate(studio())
			e := c.mustConnect(in.StreamKey)
			f.net.Cut("a", "c")
			f.net.Cut("b", "c")
			e = during(f, b, in.StreamKey, e)
			time.Sleep(time.Minute)
			f.mu.Lock()
			last := f.events[len(f.events)-1].Event
			f.events = nil
			f.mu.Unlock()
			f.net.Heal("a", "c")
			f.net.Heal("b", "c")
			time.Sleep(catchUpDelay + orphanInterval)
			if last != eventEnded || !e.connected() || a.wantStatus(in.IngressId, publishing).ResourceId != e.resource {
				t.Errorf("%s: %s during the partition, connected %t after it", name, last, e.connected())
			}
			f.wantEvents("started")
			time.Sleep(time.Minute)
			e.hangUp <- nil
			f.wantEvents("ended INACTIVE")
		})
	}
}

func TestRestartEndsOwnStreams(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a")
		in, _ := a.ingresses.Get(a.mustCreate(studio()).IngressId)
		f.check(a.save(in, a.newEntry(in, viaRTMP))) // as the previous process left it
		time.Sleep(catchUpDelay)
		a.wantStatus(in.Info.IngressId, inactive)
		f.wantEvents("ended INACTIVE")
	})
}

func TestRefusals(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a", func(c *config.Config) { c.Region, c.RoomRegions = "paris", config.RoomRegions{"secret": {"lyon"}} })
		whip := studio()
		whip.InputType = livekit.IngressInput_WHIP_INPUT
		for _, key := range []string{"", "wrong", a.mustCreate(whip).StreamKey} {
			if _, err := a.connect(key); !errors.Is(err, errUnknownKey) {
				t.Errorf("key %q: %v", key, err)
			}
		}
		f.wantEvents()
		for want, q := range map[string]*livekit.UpdateIngressRequest{"disabled": {Enabled: new(false)}, "restricted to lyon": {RoomName: "secret"}} {
			in := a.mustCreate(studio())
			q.IngressId = in.IngressId
			_, err := a.update(f.t.Context(), q)
			f.check(err)
			for range connectBurst {
				if _, err := a.connect(in.StreamKey); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want %q", err, want)
				}
			}
			if _, err := a.connect(in.StreamKey); status.Code(err) != codes.ResourceExhausted {
				t.Errorf("beyond the burst: %v", err)
			}
			if state := a.wantStatus(in.IngressId, failed); !strings.Contains(state.Error, want) {
				t.Errorf("state: %v", state)
			}
			f.wantEvents("ended ERROR")
		}
	})
}

func TestStreamLimit(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a")
		var last string
		for range streamsPerCore * runtime.GOMAXPROCS(0) {
			last = a.mustCreate(studio()).StreamKey
			a.mustConnect(last)
		}
		another := a.mustCreate(studio()).StreamKey
		if _, err := a.connect(another); !errors.Is(err, errFull) {
			t.Errorf("beyond the limit: %v", err)
		}
		a.mustConnect(last).hangUp <- nil
		settle()
		a.mustConnect(another)
	})
}

func TestDrainDisconnectsEncoders(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a")
		in := a.mustCreate(studio())
		e := a.mustConnect(in.StreamKey)
		a.Drain(f.t.Context(), time.Minute)
		if _, err := a.connect(in.StreamKey); e.connected() || !errors.Is(err, errNotServing) {
			t.Errorf("during the drain: connected %t, a new encoder gets %v", e.connected(), err)
		}
		a.Undrain()
		a.mustConnect(in.StreamKey)
		a.Leave()
		f.wantEvents("started", "ended INACTIVE", "started", "ended INACTIVE")
	})
}

func TestMeasurementsAreStoredRarely(t *testing.T) {
	inBubble(t, func(f *fixture) {
		a := f.start("a")
		in := a.mustCreate(studio())
		e, before := a.mustConnect(in.StreamKey), f.net.Commits()
		for i := range uint32(13) {
			e.measure(nil, &livekit.InputVideoState{AverageBitrate: i})
			time.Sleep(10 * time.Second)
		}
		if n, state := f.net.Commits()-before, a.wantStatus(in.IngressId, publishing); n != 3 || state.Video.AverageBitrate != 7 {
			t.Errorf("%d commits, state %v", n, state)
		}
	})
}
