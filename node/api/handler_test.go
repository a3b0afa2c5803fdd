package api

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
	"maille/relay/fault"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	key    = "APItest"
	secret = "a-secret-for-tests-of-32-bytes-or-more"
)

// newHandler returns a Handler that serves a fake ListRooms and a fake DeleteRoom, in which the room name selects the
// failure mode.
func newHandler(t *testing.T) *Handler {
	v := auth.Verifier{Keys: map[string]string{key: secret}}
	log := slog.New(slog.DiscardHandler)
	return New(Config{Verify: v.Verify, Log: log, Faults: fault.NewMonitor(log), Services: []map[string]Method{
		{"RoomService/ListRooms": NewMethod(RoomCreate, func(context.Context, *livekit.ListRoomsRequest) (*livekit.ListRoomsResponse, error) {
			return new(livekit.ListRoomsResponse), nil
		})},
		{"RoomService/DeleteRoom": NewMethod(RoomCreate, func(ctx context.Context, d *livekit.DeleteRoomRequest) (*livekit.DeleteRoomResponse, error) {
			switch d.Room {
			case "slow":
				<-ctx.Done()
				return nil, ctx.Err()
			case "fault":
				panic("fault")
			case "none":
				return nil, status.Error(codes.NotFound, "no such room")
			}
			return new(livekit.DeleteRoomResponse), nil
		})},
	}})
}

func token(t *testing.T, g *auth.Grants) string {
	s, err := auth.Mint(key, secret, &auth.Claims{Video: g}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestCalls(t *testing.T) {
	h := newHandler(t)
	admin := "Bearer " + token(t, &auth.Grants{RoomCreate: true})
	const remove = "/twirp/livekit.RoomService/DeleteRoom"
	for name, tt := range map[string]struct {
		method, path, kind, token, timeout, body string
		status                                   int
		code                                     string // Twirp error code, or "" on success
	}{
		"done":              {path: remove, body: `{"room":"a","unknown":1}`, status: 200},
		"with a charset":    {path: remove, kind: "application/json; charset=utf-8", body: `{}`, status: 200},
		"not found":         {path: remove, body: `{"room":"none"}`, status: 404, code: "not_found"},
		"too slow":          {path: remove, body: `{"room":"slow"}`, timeout: "1", status: 408, code: "deadline_exceeded"},
		"panic":             {path: remove, body: `{"room":"fault"}`, status: 500, code: "internal"},
		"invalid JSON":      {path: remove, body: `{`, status: 400, code: "malformed"},
		"too large":         {path: remove, body: `{"room":"` + strings.Repeat("a", MaxBody) + `"}`, status: 413, code: "resource_exhausted"},
		"unknown method":    {path: remove + "s", body: `{}`, status: 404, code: "bad_route"},
		"refused service":   {path: "/twirp/livekit.Connector/ConnectTwilioCall", body: `{}`, status: 501, code: "unimplemented"},
		"GET":               {method: http.MethodGet, path: remove, status: 404, code: "bad_route"},
		"a form":            {path: remove, kind: "application/x-www-form-urlencoded", body: `a=b`, status: 404, code: "bad_route"},
		"no token":          {path: remove, token: "none", body: `{}`, status: 401, code: "unauthenticated"},
		"wrong token":       {path: remove, token: "Bearer a.b.c", body: `{}`, status: 401, code: "unauthenticated"},
		"without the grant": {path: remove, token: "Bearer " + token(t, &auth.Grants{RoomJoin: true, Room: "a"}), body: `{}`, status: 401, code: "unauthenticated"},
	} {
		t.Run(name, func(t *testing.T) {
			or := func(s, otherwise string) string {
				if s == "" {
					return otherwise
				}
				return s
			}
			r := httptest.NewRequest(or(tt.method, http.MethodPost), tt.path, strings.NewReader(tt.body))
			r.Header.Set("Content-Type", or(tt.kind, "application/json"))
			if tt.token != "none" {
				r.Header.Set("Authorization", or(tt.token, admin))
			}
			r.Header.Set("X-Twirp-Timeout-Ms", tt.timeout)
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			var e struct{ Code, Msg string }
			if err := json.Unmarshal(w.Body.Bytes(), &e); err != nil {
				t.Fatalf("%q: %v", w.Body, err)
			}
			if w.Code != tt.status || e.Code != tt.code || e.Code != "" && e.Msg == "" {
				t.Errorf("%d %+v, want %d %q", w.Code, e, tt.status, tt.code)
			}
		})
	}
}

func TestCalledReportsMutatingCalls(t *testing.T) {
	h := newHandler(t)
	var got []Call
	h.cfg.Called = func(c Call) { got = append(got, c) }
	admin, err := auth.Mint(key, secret, &auth.Claims{Identity: "meet", Video: &auth.Grants{RoomCreate: true}}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{admin, "RoomService/DeleteRoom", `{"room":"a"}`},
		{admin, "RoomService/DeleteRoom", `{"room":"none"}`},
		{admin, "RoomService/DeleteRoom", `{"room":"fault"}`},
		{admin, "RoomService/ListRooms", `{}`},
		{token(t, &auth.Grants{RoomJoin: true}), "RoomService/DeleteRoom", `{"room":"a"}`},
	} {
		r := httptest.NewRequest(http.MethodPost, Prefix+"livekit."+c[1], strings.NewReader(c[2]))
		r.Header.Set("Authorization", "Bearer "+c[0])
		r.Header.Set("Content-Type", "application/json")
		h.ServeHTTP(httptest.NewRecorder(), r)
	}
	call := Call{Key: key, Caller: "meet", Address: "192.0.2.1", Method: "RoomService/DeleteRoom"}
	var want []Call
	for _, c := range [][2]string{{"a", "ok"}, {"none", "not_found"}, {"fault", "internal"}} {
		call.Room, call.Result = c[0], c[1]
		want = append(want, call)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
}

func TestDescribeRequest(t *testing.T) {
	for want, request := range map[Call]proto.Message{
		{Room: "a"}:                     &livekit.CreateRoomRequest{Name: "a"},
		{Room: "a", Participant: "ann"}: &livekit.MuteRoomTrackRequest{Room: "a", Identity: "ann"},
		{Room: "b"}:                     &livekit.RoomCompositeEgressRequest{RoomName: "b"},
		{Recording: "EG_1"}:             &livekit.StopEgressRequest{EgressId: "EG_1"},
		{}:                              &livekit.ListRoomsRequest{},
	} {
		if got := describeRequest(request); got != want {
			t.Errorf("%T is about %+v", request, got)
		}
	}
}

func post(h *Handler, token, method, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, Prefix+"livekit."+method, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-Forwarded-For", "203.0.113.9")
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestRefusedReportsCallsThatDidNotRun(t *testing.T) {
	h := newHandler(t)
	h.cfg.Node.Current().Scopes = config.Scopes{{Name: "meet", Keys: []string{key}, Rooms: []string{"none"}}}
	var got []Call
	h.cfg.Refused = func(c Call) {
		if (c.Reason == "") != (c.Result == "malformed") {
			t.Errorf("reason: %+v", c)
		}
		c.Reason = ""
		got = append(got, c)
	}
	const remove, list, peer = "RoomService/DeleteRoom", "RoomService/ListRooms", "192.0.2.1"
	admin := token(t, &auth.Grants{RoomCreate: true})
	post(h, "a.b.c", remove, `{}`)
	post(h, token(t, &auth.Grants{RoomJoin: true, Room: "a"}), list, `{`)
	post(h, admin, remove, `{"room":"b"}`)
	post(h, admin, remove, `{"room":"none"}`)
	h.cfg.Node.TrustedProxies = config.Prefixes{netip.MustParsePrefix(peer + "/32")}
	post(h, admin, remove, `{`)
	want := []Call{
		{Method: remove, Address: peer, Result: "unauthenticated"},
		{Method: list, Address: peer, Key: key, Room: "a", Result: "unauthenticated"},
		{Method: remove, Address: peer, Key: key, Room: "b", Result: "permission_denied"},
		{Method: remove, Address: "203.0.113.9", Key: key, Result: "malformed"},
	}
	if !slices.Equal(got, want) {
		t.Errorf("%+v\nwant %+v", got, want)
	}
}

// broken is a message that panics when it is decoded or encoded.
type broken struct{}

func (*broken) ProtoReflect() protoreflect.Message { panic("broken") }

func TestPanicFailsOneCall(t *testing.T) {
	h := newHandler(t)
	ok := func(context.Context, *livekit.Room) (*livekit.Room, error) { return new(livekit.Room), nil }
	h.methods["Test/Grant"] = NewMethod(func(*auth.Grants, proto.Message) string { panic("grant") }, ok)
	h.methods["Test/Request"] = NewMethod(RoomCreate, func(context.Context, *broken) (*livekit.Room, error) { return nil, nil })
	h.methods["Test/Response"] = NewMethod(RoomCreate, func(context.Context, *livekit.Room) (*broken, error) { return new(broken), nil })
	admin := token(t, &auth.Grants{RoomCreate: true})
	for i, method := range []string{"Test/Grant", "Test/Request", "Test/Response", "RoomService/DeleteRoom"} {
		w := post(h, admin, method, `{"room":"fault"}`)
		if n := h.cfg.Faults.Counts()["api_call"]; w.Code != 500 || !strings.Contains(w.Body.String(), `"internal"`) || n != uint64(i+1) {
			t.Errorf("%s: %d %s, %d panics", method, w.Code, w.Body, n)
		}
		if w := post(h, admin, "RoomService/ListRooms", `{}`); w.Code != 200 || !h.calls.Idle() || !h.requests.Idle() {
			t.Errorf("after %s: %d, or a slot is still held", method, w.Code)
		}
	}
}
