package integration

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

// faultClient is a client that requests simulated faults from the node.
type faultClient struct {
	*Client
	mu         sync.Mutex // guards all below
	messages   int
	reconnects int
}

func (r *faultClient) onSignal(m *livekit.SignalResponse) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.messages++
	if m.GetReconnect() != nil {
		r.reconnects++
	}
}

// takeCounts returns the number of signalling messages and reconnect responses received since the last call.
func (r *faultClient) takeCounts() (messages, reconnects int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	messages, reconnects = r.messages, r.reconnects
	r.messages, r.reconnects = 0, 0
	return messages, reconnects
}

// faultFixture is a cluster with two participants: ann in paris, who publishes and requests faults, and bob in lyon.
type faultFixture struct {
	t   *testing.T
	c   *Cluster
	ann *faultClient
	bob *Client
}

// runFaultTest runs f in the peer connection modes of inBothModes.
func runFaultTest(t *testing.T, f func(*faultFixture)) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(71, 20*time.Millisecond, "paris", "lyon")
		r := &faultFixture{t: t, c: c, ann: new(faultClient)}
		r.ann.Client = c.JoinWith("paris", "drill", "ann", client.Options{OnSignal: r.ann.onSignal})
		r.bob = c.Join("lyon", "drill", "bob")
		r.ann.PublishAudio(127) // silence
		r.bob.Wait("ann's track", func() bool { return len(r.bob.Participants()["ann"].GetTracks()) == 1 })
		time.Sleep(time.Second)
		r.ann.takeCounts()
		f(r)
	})
}

// waitInterrupted waits until ann's WebSocket closes, and checks that it closed without a leave request.
func (r *faultFixture) waitInterrupted() {
	r.t.Helper()
	<-r.ann.Left()
	var closed websocket.CloseError
	if err := r.ann.Err(); !errors.As(err, &closed) || closed.Code != signal.CloseInterrupted {
		r.t.Errorf("ended with %q, want code %d alone", err, signal.CloseInterrupted)
	}
}

func (r *faultFixture) waitLeft() {
	r.t.Helper()
	r.bob.Wait("ann to leave", func() bool { return len(r.bob.Participants()) == 0 })
}

func TestSimulatedServerLeave(t *testing.T) {
	runFaultTest(t, func(r *faultFixture) {
		simulate(r.t, r.ann.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_ServerLeave{ServerLeave: true}})
		r.ann.Ends("SERVER_SHUTDOWN DISCONNECT")
		r.waitLeft()
	})
}

func TestSimulatedFullReconnect(t *testing.T) {
	runFaultTest(t, func(r *faultFixture) {
		simulate(r.t, r.ann.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_LeaveRequestFullReconnect{LeaveRequestFullReconnect: true}})
		r.ann.Ends("STATE_MISMATCH RECONNECT")
		r.waitLeft()
	})
}

// A failing node sends no leave request. A client that then tries to resume is told to reconnect.
func TestSimulatedNodeFailure(t *testing.T) {
	runFaultTest(t, func(r *faultFixture) {
		simulate(r.t, r.ann.Client, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_NodeFailure{NodeFailure: true}})
		r.waitInterrupted()
		r.waitLeft()
		again, err := r.c.Connect("lyon", client.Options{Token: r.ann.Token(), After: r.ann.Client.Client}, "")
		if err == nil {
			again.Close()
			r.t.Fatal("the resume succeeded")
		}
		if want := "client: not admitted: leave: STATE_MISMATCH RECONNECT"; err.Error() != want {
			r.t.Errorf("the resume ended with %q, want %q", err, want)
		}
	})
}

// The first resume is interrupted, either before or after its first messages. The second resume succeeds.
func TestSimulatedResumeInterruption(t *testing.T) {
	for name, silent := range map[string]bool{"after the first messages": false, "before any": true} {
		t.Run(name, func(t *testing.T) {
			runFaultTest(t, func(r *faultFixture) {
				s := &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_DisconnectSignalOnResume{DisconnectSignalOnResume: true}}
				if silent {
					s.Scenario = &livekit.SimulateScenario_DisconnectSignalOnResumeNoMessages{DisconnectSignalOnResumeNoMessages: true}
				}
				simulate(r.t, r.ann.Client, s)
				time.Sleep(time.Second)
				r.ann.takeCounts()
				r.ann.Resume()
				r.waitInterrupted()
				messages, reconnects := r.ann.takeCounts()
				if silent && messages > 0 || !silent && reconnects != 1 {
					r.t.Errorf("%d messages before the cut, %d of them reconnect", messages, reconnects)
				}
				time.Sleep(time.Second)
				r.ann.Resume()
				time.Sleep(5 * time.Second)
				if _, reconnects := r.ann.takeCounts(); reconnects != 1 {
					r.t.Errorf("%d reconnects on the second resume", reconnects)
				}
				if r.bob.Participants()["ann"].GetSid() != r.ann.Join().Participant.Sid {
					r.t.Error("ann has a new SID or has left")
				}
			})
		})
	}
}

func TestSimulatedSpeaker(t *testing.T) {
	runFaultTest(t, func(r *faultFixture) {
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

// A client with a simulated bandwidth limit receives lower video layers until the limit is removed.
func TestSimulatedBandwidth(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(72, 20*time.Millisecond, "paris")
		alice := c.Join("paris", "drill", "alice")
		camera := alice.PublishVideo(3, cameraFPS, cameraSize)
		bob := c.joinViewer("paris", "drill", "bob")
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
