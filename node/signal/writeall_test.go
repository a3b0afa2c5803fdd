package signal

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// unsent returns a socket without a writer goroutine, so every frame stays in its queue.
func unsent(text bool) *socket {
	s := &socket{Socket: &Socket{wake: make(chan struct{}, 1)}, answered: func(*livekit.SignalResponse) {}}
	s.text.Store(text)
	return s
}

type foreignConn struct {
	Conn
	got []*livekit.SignalResponse
}

func (c *foreignConn) Write(m *livekit.SignalResponse) error {
	c.got = append(c.got, m)
	return errors.New("this one fails")
}

func TestWriteAllEncodesOnceForEachFormat(t *testing.T) {
	binary, otherBinary, text, otherText := unsent(false), unsent(false), unsent(true), unsent(true)
	foreign := new(foreignConn)
	m := tokenResponse("x")
	WriteAll(m, []Conn{foreign, binary, text, otherBinary, otherText})
	if len(foreign.got) != 1 || foreign.got[0] != m {
		t.Errorf("a Conn of another package got %v", foreign.got)
	}
	for _, pair := range [][2]*socket{{binary, otherBinary}, {text, otherText}} {
		a, b := pair[0].queue, pair[1].queue
		if len(a) != 1 || len(b) != 1 || &a[0].b[0] != &b[0].b[0] {
			t.Fatalf("frames %v and %v do not share their bytes", a, b)
		}
		isText := pair[0] == text
		want, err := encode(isText, m)
		if err != nil {
			t.Fatal(err)
		}
		if a[0].text != isText || strings.ReplaceAll(string(a[0].b), " ", "") != strings.ReplaceAll(string(want), " ", "") {
			t.Errorf("frame %q, want %q", a[0].b, want)
		}
		if pair[0].queued != len(a[0].b) {
			t.Errorf("%d bytes counted for a frame of %d", pair[0].queued, len(a[0].b))
		}
	}
}

// A message that cannot be encoded is dropped without disconnecting any client.
func TestWriteAllBadMessage(t *testing.T) {
	s := unsent(false)
	WriteAll(tokenResponse("\xff"), []Conn{s})
	if len(s.queue) != 0 || s.closing {
		t.Errorf("queue %v, closing %v", s.queue, s.closing)
	}
}

func TestWriteAllDisconnectsOnlySlowClients(t *testing.T) {
	slow, closed, quick := unsent(false), unsent(false), unsent(false)
	closed.Close(CloseGoingAway, "")
	for range maxQueue {
		if err := slow.Write(tokenResponse("x")); err != nil {
			t.Fatal(err)
		}
	}
	WriteAll(tokenResponse("y"), []Conn{slow, closed, quick})
	if !slow.closing || slow.code != CloseTooSlow || len(slow.queue) != 0 {
		t.Errorf("the slow client: closing %v with %d, %d frames queued", slow.closing, slow.code, len(slow.queue))
	}
	if closed.code != CloseGoingAway || len(closed.queue) != 0 {
		t.Errorf("the closed socket: code %d, %d frames queued", closed.code, len(closed.queue))
	}
	if len(quick.queue) != 1 || quick.closing {
		t.Errorf("the quick client: closing %v, %d frames queued", quick.closing, len(quick.queue))
	}
}

// Write and WriteAll both reach a real socket and both trigger Config.Answered.
func TestAnswered(t *testing.T) {
	reconnect := &livekit.SignalResponse{Message: &livekit.SignalResponse_Reconnect{Reconnect: &livekit.ReconnectResponse{}}}
	for name, c := range map[string]struct {
		run  sessionFunc
		want *livekit.SignalResponse
	}{
		"Write": {func(_ context.Context, c Conn) error {
			return errors.Join(c.Write(tokenResponse("x")), c.Write(reconnect), c.Write(reconnect))
		}, reconnect},
		"WriteAll": {func(_ context.Context, c Conn) error {
			WriteAll(tokenResponse("x"), []Conn{c})
			WriteAll(reconnect, []Conn{c})
			return nil
		}, reconnect},
		"no answer": {func(_ context.Context, c Conn) error { return c.Write(tokenResponse("x")) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			var got []*livekit.SignalResponse
			cfg := Config{Host: always(c.run), Answered: func(m *livekit.SignalResponse, took time.Duration) {
				if took != 0 { // the synctest clock does not advance
					t.Error("took", took)
				}
				got = append(got, m)
			}}
			bubble(t, cfg, func(b *testServer) {
				ws := b.join(alice())
				if s := b.read(ws).GetRefreshToken(); s != "x" {
					b.Errorf("first response %q", s)
				}
				b.closed(ws, CloseSessionEnded, "")
				_ = ws.Close(websocket.StatusNormalClosure, "")
			})
			if len(got) != 1 || got[0] != c.want {
				t.Errorf("answered with %v, want %v once", got, c.want)
			}
		})
	}
}

// BenchmarkWriteAll broadcasts one participant update to the 800 other participants of a meeting.
func BenchmarkWriteAll(b *testing.B) {
	m := &livekit.SignalResponse{Message: &livekit.SignalResponse_Update{Update: &livekit.ParticipantUpdate{
		Participants: []*livekit.ParticipantInfo{{
			Sid: "PA_0123456789ab", Identity: "alice", Name: "Alice", State: livekit.ParticipantInfo_ACTIVE, Version: 7,
			Permission: &livekit.ParticipantPermission{CanPublish: true, CanSubscribe: true, CanPublishData: true},
			Tracks: []*livekit.TrackInfo{{
				Sid: "TR_0123456789ab", Name: "camera", MimeType: "video/VP8", Width: 1280, Height: 720,
				Layers: []*livekit.VideoLayer{{Width: 320, Height: 180}, {Width: 640, Height: 360}, {Width: 1280, Height: 720}},
			}},
		}},
	}}}
	to := make([]Conn, 800)
	for i := range to {
		to[i] = unsent(false)
	}
	run := func(name string, send func()) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				send()
				for _, c := range to {
					s := c.(*socket)
					s.queue, s.queued = s.queue[:0], 0
				}
			}
		})
	}
	run("once", func() { WriteAll(m, to) })
	run("each", func() {
		for _, c := range to {
			_ = c.Write(m)
		}
	})
}

func TestJoined(t *testing.T) {
	accepted := &livekit.JoinResponse{Participant: &livekit.ParticipantInfo{Sid: "PA_1"}}
	for want, answer := range []proto.Message{&livekit.LeaveRequest{}, accepted} {
		joins := 0
		cfg := Config{
			Host: always(func(_ context.Context, c Conn) error { return c.Write(livekit.Respond(answer)) }),
			Joined: func(j *Join, r *livekit.JoinResponse) {
				if joins++; j.Identity != "alice" || r != accepted {
					t.Errorf("%s joined with %v", j.Identity, r)
				}
			},
		}
		bubble(t, cfg, func(b *testServer) {
			ws := b.join(alice())
			b.read(ws)
			b.closed(ws, CloseSessionEnded, "")
			_ = ws.Close(websocket.StatusNormalClosure, "")
		})
		if joins != want {
			t.Errorf("%T: %d joins", answer, joins)
		}
	}
}
