package cluster

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"maille/bench/load/client"
	"maille/node/signal"
	"maille/proto/livekit"
)

// rehearser is a client that requests simulated faults from the node.
type rehearser struct {
	*Client
	mu         sync.Mutex // guards all below
	messages   int
	reconnects int
}

func (r *rehearser) see(m *livekit.SignalResponse) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.messages++
	if m.GetReconnect() != nil {
		r.reconnects++
	}
}

// heard returns how many packets have arrived since the last call.
func (r *rehearser) heard() (messages, reconnects int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	messages, reconnects = r.messages, r.reconnects
	r.messages, r.reconnects = 0, 0
	return messages, reconnects
}

// rehearsal has ann in paris, who publishes and requests faults, and bob in lyon.
type rehearsal struct {
	t   *testing.T
	c   *Cluster
	ann *rehearser
	bob *Client
}

// rehearse runs f with one and with two peer connections.
func rehearse(t *testing.T, f func(*rehearsal)) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(71, 20*time.Millisecond, "paris", "lyon")
		r := &rehearsal{t: t, c: c, ann: new(rehearser)}
		r.ann.Client = c.JoinWith("paris", "drill", "ann", client.Options{OnSignal: r.ann.see})
		r.bob = c.Join("lyon", "drill", "bob")
		r.ann.PublishAudio(127) // silence
		r.bob.Wait("ann's track", func() bool { return len(r.bob.Participants()["ann"].GetTracks()) == 1 })
		time.Sleep(time.Second)
		r.ann.heard()
		f(r)
	})
}

// interrupted waits until ann's WebSocket closes, and nothing else.
func (r *rehearsal) interrupted() {
	r.t.Helper()
	<-r.ann.Left()
	var closed websocket.CloseError
	if err := r.ann.Err(); !errors.As(err, &closed) || closed.Code != signal.CloseInterrupted {
		r.t.Errorf("ended with %q, want code %d alone", err, signal.CloseInterrupted)
	}
}

func (r *rehearsal) gone() {
	r.t.Helper()
	r.bob.Wait("ann's end", func() bool { return len(r.bob.Participants()) == 0 })
}

func TestSimulatedServerLeave(t *testing.T) {
	rehearse(t, func(r *rehearsal) {
		simulate(r.t, r.ann.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_ServerLeave{ServerLeave: true}})
		r.ann.Ends("SERVER_SHUTDOWN DISCONNECT")
		r.gone()
	})
}

func TestSimulatedFullReconnect(t *testing.T) {
	rehearse(t, func(r *rehearsal) {
		simulate(r.t, r.ann.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_LeaveRequestFullReconnect{LeaveRequestFullReconnect: true}})
		r.ann.Ends("STATE_MISMATCH RECONNECT")
		r.gone()
	})
}

// A node that fails sends no message. A client that then tries to resume must join again.
func TestSimulatedNodeFailure(t *testing.T) {
	rehearse(t, func(r *rehearsal) {
		simulate(r.t, r.ann.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_NodeFailure{NodeFailure: true}})
		r.interrupted()
		r.gone()
		again, err := r.c.Connect("lyon", client.Options{Token: r.ann.Token(), After: r.ann.Client.Client}, "")
		if err == nil {
			again.Close()
			r.t.Fatal("the session goes on")
		}
		if want := "client: not admitted: leave: STATE_MISMATCH RECONNECT"; err.Error() != want {
			r.t.Errorf("the resume ended with %q, want %q", err, want)
		}
	})
}

// The first resume is interrupted, before or after its first messages. The next one works.
func TestSimulatedCutOfAResume(t *testing.T) {
	for name, silent := range map[string]bool{"after the first messages": false, "before any": true} {
		t.Run(name, func(t *testing.T) {
			rehearse(t, func(r *rehearsal) {
				s := &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_DisconnectSignalOnResume{DisconnectSignalOnResume: true}}
				if silent {
					s.Scenario = &livekit.SimulateScenario_DisconnectSignalOnResumeNoMessages{DisconnectSignalOnResumeNoMessages: true}
				}
				simulate(r.t, r.ann.Client, s)
				time.Sleep(time.Second)
				r.ann.heard()
				r.ann.Resume()
				r.interrupted()
				messages, reconnects := r.ann.heard()
				if silent && messages > 0 || !silent && reconnects != 1 {
					r.t.Errorf("%d messages before the cut, %d of them reconnect", messages, reconnects)
				}
				time.Sleep(time.Second)
				r.ann.Resume()
				time.Sleep(5 * time.Second)
				if _, reconnects := r.ann.heard(); reconnects != 1 {
					r.t.Errorf("%d reconnects on the second resume", reconnects)
				}
				if r.bob.Participants()["ann"].GetSid() != r.ann.Join().Participant.Sid {
					r.t.Error("ann is another, or gone")
				}
			})
		})
	}
}

func TestSimulatedSpeaker(t *testing.T) {
	rehearse(t, func(r *rehearsal) {
		sid := r.ann.Join().Participant.Sid
		if r.bob.Speaking(sid) {
			r.t.Fatal("ann speaks before")
		}
		simulate(r.t, r.ann.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_SpeakerUpdate{SpeakerUpdate: 3}})
		time.Sleep(time.Second)
		if !r.bob.Speaking(sid) || !r.ann.Speaking(sid) {
			r.t.Error("ann does not speak")
		}
		time.Sleep(3 * time.Second)
		if r.bob.Speaking(sid) || r.ann.Speaking(sid) {
			r.t.Error("ann still speaks")
		}
	})
}

// With a simulated narrow path a client gets small pictures until the simulation ends.
func TestSimulatedBandwidth(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(72, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "drill", "alice")
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		bob := c.watch("paris", "drill", "bob")
		bob.WaitPackets(camera.Info.Sid, 100)
		for _, step := range []struct {
			bits int64
			want int
		}{{0, 2}, {400e3, 0}, {10e3, -1}, {0, 2}} {
			simulate(t, bob.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_SubscriberBandwidth{SubscriberBandwidth: step.bits}})
			time.Sleep(15 * time.Second)
			if got := bob.layer(camera.Info.Sid); got != step.want || bob.isPaused(camera.Info.Sid) != (step.want < 0) {
				t.Errorf("at %d bit/s: layer %d, paused %v; want layer %d", step.bits, got, bob.isPaused(camera.Info.Sid), step.want)
			}
		}
	})
}
