package whip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var codecs = []string{"video/VP8", "video/H264", "audio/opus"}

// room is a signal.Host that answers offers.
type room struct {
	mu     sync.Mutex // guards the fields below
	joins  []*signal.Join
	offers int
	// ufrag is the node's ICE username fragment in the last answer.
	ufrag string
	// silent suppresses the answer. rejects rejects the second media section. A non-zero refuses ends the session with
	// that reason instead of answering.
	silent, rejects bool
	refuses         livekit.DisconnectReason
}

type roomSession struct {
	room *room
	j    *signal.Join
}

func (r *room) Join(_ context.Context, j *signal.Join) (signal.Session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.joins = append(r.joins, j)
	return roomSession{r, j}, nil
}

func (s roomSession) Run(ctx context.Context, c signal.Conn) error {
	if s.room.refuses != 0 {
		_ = c.Write(livekit.Respond(&livekit.LeaveRequest{Reason: s.room.refuses}))
		return errors.New("refused")
	}
	_ = c.Write(livekit.Respond(&livekit.JoinResponse{
		Participant: &livekit.ParticipantInfo{Identity: s.j.Identity},
		IceServers:  []*livekit.ICEServer{{Urls: []string{"stun:s.example"}}, {Urls: []string{"turn:t.example"}, Username: "u", Credential: `p"w`}},
	}))
	s.answer(c, s.j.Offer)
	for {
		m, err := c.Read(ctx)
		switch {
		case err != nil:
			return err
		case m.GetLeave() != nil:
			return nil
		case m.GetOffer() != nil:
			s.answer(c, m.GetOffer())
		}
	}
}

func (s roomSession) answer(c signal.Conn, o *livekit.SessionDescription) {
	s.room.mu.Lock()
	defer s.room.mu.Unlock()
	if s.room.silent {
		return
	}
	s.room.offers++
	s.room.ufrag = fmt.Sprint("node", s.room.offers)
	port := "9"
	if s.room.rejects {
		port = "0"
	}
	_ = c.Write(&livekit.SignalResponse{Message: &livekit.SignalResponse_Answer{Answer: &livekit.SessionDescription{Id: o.Id, Sdp: strings.Join([]string{
		"v=0", "a=ice-lite", "m=audio 9 UDP/TLS/RTP/SAVPF 111", "a=mid:0", "a=ice-ufrag:" + s.room.ufrag, "a=ice-pwd:secret",
		"a=candidate:1 1 udp 1 10.0.0.1 7882 typ host", "a=recvonly", "m=video " + port + " UDP/TLS/RTP/SAVPF 96", "a=mid:1", "",
	}, "\r\n")}}})
}

// fixture is a Handler with a room behind it.
type fixture struct {
	*testing.T
	*Handler
	room  *room
	grant auth.Grants
	now   time.Time
	ids   int
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{T: t, room: new(room), grant: auth.Grants{RoomJoin: true, Room: "standup"}, now: time.Unix(1e9, 0)}
	f.Handler = New(Config{
		Self: "paris", Host: f.room, Codecs: codecs, Now: func() time.Time { return f.now }, Log: slog.New(slog.DiscardHandler),
		Faults: fault.NewMonitor(slog.New(slog.DiscardHandler)),
		Verify: func(token string) (*auth.Claims, error) {
			if token == "bad" {
				return nil, &auth.Error{Kind: auth.WrongSignature}
			}
			g := f.grant
			return &auth.Claims{Identity: token, Video: &g}, nil
		},
		NewID: func() string { f.ids++; return fmt.Sprint("id", f.ids) },
		Forward: func(_ context.Context, node string, r *meshpb.SessionRequest) (*meshpb.SessionResponse, error) {
			if node != "lyon" {
				return nil, errors.New("unknown node")
			}
			return &meshpb.SessionResponse{Status: 200, Etag: `"lyon"`, Body: []byte(r.Method + " " + r.Id)}, nil
		},
	})
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// do sends a request. headers holds alternating names and values.
func (f *fixture) do(method, path, body string, headers ...string) *httptest.ResponseRecorder {
	f.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer obs")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	f.ServeHTTP(w, r)
	return w
}

func (f *fixture) post(path, offer string, headers ...string) *httptest.ResponseRecorder {
	f.Helper()
	return f.do(http.MethodPost, path, offer, append([]string{"Content-Type", "application/sdp"}, headers...)...)
}

// obs returns an SDP offer from OBS.
func (f *fixture) obs() string {
	f.Helper()
	b, err := os.ReadFile("testdata/obs-30.sdp")
	if err != nil {
		f.Fatal(err)
	}
	return strings.ReplaceAll(string(b), "\n", "\r\n")
}
