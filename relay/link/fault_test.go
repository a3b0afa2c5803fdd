package link

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
)

// buggyHandler panics on the message "bug" and on the tracks of the room "bug".
type buggyHandler struct{ Handler }

func (h buggyHandler) Message(s *Session, channel string, msg []byte) {
	if string(msg) == "bug" {
		panic("bug")
	}
	h.Handler.Message(s, channel, msg)
}

func (h buggyHandler) Serve(s *Session, ref TrackRef) (*track.Track, error) {
	if ref.Room == "bug" {
		panic("bug")
	}
	return h.Handler.Serve(s, ref)
}

type buggyClassifier struct{}

func (buggyClassifier) Classify(*relay.Packet) { panic("bug") }

func monitored() (*fault.Monitor, func(*Config)) {
	m := fault.NewMonitor(slog.New(slog.DiscardHandler))
	return m, func(c *Config) { c.Faults, c.Handler = m, buggyHandler{c.Handler} }
}

// pull subscribes a new sink to one of the peer's tracks.
func pull(s *Session, id relay.TrackID) (*track.Track, *sink) {
	here, got := track.New(id, relay.Audio, ""), new(sink)
	here.Attach(got, relay.AllLayers)
	s.Pull(TrackRef{Room: "r", ID: id}, here)
	settle(100 * ms)
	return here, got
}

func TestPanicEndsOneSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, faults := monitored()
		n, ca := newNetwork(t, 1), newTestCA(t)
		p := &pair{network: n}
		p.a = startNode(t, n, ca.issue(t, "a"), "a", "10.0.0.1", faults)
		p.b = startNode(t, n, ca.issue(t, "b"), "b", "10.0.0.2", faults)
		c := startNode(t, n, ca.issue(t, "c"), "c", "10.0.0.3", faults)
		defer p.stop()
		defer c.stop()
		p.a.Peer("b", "10.0.0.2:7883")
		p.a.Peer("c", "10.0.0.3:7883")
		_, first := p.sessions(t)
		settle(time.Second)
		origin, _ := p.track("TR_a", relay.Audio)
		_, neighbour := pull(c.Session("a"), "TR_a")
		broken, _ := pull(first, "TR_a")
		broken.SetClassifier(buggyClassifier{})

		origin.Push(fill(1, 80))
		settle(2 * time.Second)
		if len(p.b.downs) != 1 || !errors.Is(p.b.downs[0], fault.ErrPanic) || m.Counts()["link"] != 1 {
			t.Fatalf("sessions ended with %v; panics %v", p.b.downs, m.Counts())
		}
		_, second := p.sessions(t)
		_, again := pull(second, "TR_a")
		origin.Push(fill(2, 80))
		settle(100 * ms)
		if _, downs := c.counts(); downs != 0 || neighbour.len() != 2 || again.len() != 1 {
			t.Errorf("the other link ended %d times and carried %d packets; the new session carried %d", downs,
				neighbour.len(), again.len())
		}
	})
}

func TestPanicInHandlerOrSinkKeepsSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, faults := monitored()
		p := newPair(t, conditions{Delay: 5 * ms}, faults)
		defer p.stop()
		a, b := p.sessions(t)
		for _, msg := range []string{"before", "bug", "after"} {
			if err := a.Send("room", []byte(msg)); err != nil {
				t.Fatal(err)
			}
		}
		refused := b.Pull(TrackRef{Room: "bug", ID: "TR_x"}, track.New("TR_x", relay.Audio, ""))
		origin, _ := p.track("TR_a", relay.Audio)
		here, got := pull(b, "TR_a")
		here.Attach(sinkFunc(func(*relay.Packet) { panic("bug") }), relay.AllLayers)
		origin.Push(fill(1, 80))
		origin.Push(fill(2, 80))
		settle(100 * ms)

		if msgs := p.b.received("room"); !slices.Equal(msgs, []string{"before", "after"}) {
			t.Errorf("received %q", msgs)
		}
		if !errors.Is(refused.Err(), ErrRefused) {
			t.Errorf("the track of the broken room: %v", refused.Err())
		}
		if _, downs := p.b.counts(); downs != 0 || got.len() != 2 {
			t.Errorf("the session ended %d times and carried %d packets", downs, got.len())
		}
		if c := m.Counts(); c["service"] != 2 || c["session"] != 1 || c["link"] != 0 {
			t.Errorf("panics %v", c)
		}
	})
}
