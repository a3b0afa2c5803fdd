package api

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/shared"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	key    = "APItest"
	secret = "a-secret-for-tests-of-32-bytes-or-more"
)

func newRecords(t *testing.T) *shared.Store {
	records, err := shared.Open(shared.Config{
		Self: "paris", Now: time.Now, Log: slog.New(slog.DiscardHandler),
		Peers: func() []string { return nil }, Send: func(string, []byte) error { return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = records.Close() })
	return records
}

// newHandler returns a Handler that serves the SIP methods and a fake DeleteRoom, in which the room name selects the
// failure mode.
func newHandler(t *testing.T) *Handler {
	v := auth.Verifier{Keys: map[string]string{key: secret}}
	records := newRecords(t)
	return New(Config{Verify: v.Verify, Log: slog.New(slog.DiscardHandler), Services: []map[string]Method{
		SIP(nil, records, time.Now),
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
	admin := "Bearer " + token(t, &auth.Grants{RoomCreate: true, SIPAdmin: true})
	const remove = "/twirp/livekit.RoomService/DeleteRoom"
	for name, tt := range map[string]struct {
		method, path, kind, token, timeout, body string
		status                                   int
		code                                     string // Twirp error code, or "" on success
	}{
		"done":                {path: remove, body: `{"room":"a","unknown":1}`, status: 200},
		"with a charset":      {path: remove, kind: "application/json; charset=utf-8", body: `{}`, status: 200},
		"not found":           {path: remove, body: `{"room":"none"}`, status: 404, code: "not_found"},
		"too slow":            {path: remove, body: `{"room":"slow"}`, timeout: "1", status: 408, code: "deadline_exceeded"},
		"panic":               {path: remove, body: `{"room":"fault"}`, status: 500, code: "internal"},
		"invalid JSON":        {path: remove, body: `{`, status: 400, code: "malformed"},
		"too large":           {path: remove, body: `{"room":"` + strings.Repeat("a", MaxBody) + `"}`, status: 413, code: "resource_exhausted"},
		"unknown method":      {path: remove + "s", body: `{}`, status: 404, code: "bad_route"},
		"GET":                 {method: http.MethodGet, path: remove, status: 404, code: "bad_route"},
		"a form":              {path: remove, kind: "application/x-www-form-urlencoded", body: `a=b`, status: 404, code: "bad_route"},
		"no token":            {path: remove, token: "none", body: `{}`, status: 401, code: "unauthenticated"},
		"wrong token":         {path: remove, token: "Bearer a.b.c", body: `{}`, status: 401, code: "unauthenticated"},
		"without the grant":   {path: remove, token: "Bearer " + token(t, &auth.Grants{RoomJoin: true, Room: "a"}), body: `{}`, status: 401, code: "unauthenticated"},
		"phone calls":         {path: "/twirp/livekit.SIP/CreateSIPParticipant", body: `{"sip_call_to":"1"}`, status: 401, code: "unauthenticated"},
		"rule without a room": {path: "/twirp/livekit.SIP/CreateSIPDispatchRule", body: `{"name":"a"}`, status: 400, code: "invalid_argument"},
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

// La Suite Meet creates a rule with a PIN for each room, looks it up by name and deletes it.
func TestDispatchRules(t *testing.T) {
	h := newHandler(t)
	call := func(method, body string) (int, map[string]any) {
		r := httptest.NewRequest(http.MethodPost, "/twirp/livekit.SIP/"+method, strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Authorization", "Bearer "+token(t, &auth.Grants{SIPAdmin: true}))
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		b, _ := io.ReadAll(w.Body)
		out := make(map[string]any)
		if err := json.Unmarshal(b, &out); err != nil {
			t.Fatalf("%s: %q", method, b)
		}
		return w.Code, out
	}
	const rule = `{"name":"a","rule":{"dispatch_rule_direct":{"room_name":"a","pin":"1234"}}}`
	_, made := call("CreateSIPDispatchRule", rule)
	id, _ := made["sip_dispatch_rule_id"].(string)
	if !strings.HasPrefix(id, "SDR_") {
		t.Fatalf("created %v", made)
	}
	if code, e := call("CreateSIPDispatchRule", rule); code != 409 || e["code"] != "already_exists" {
		t.Errorf("the same PIN again: %d %v", code, e)
	}
	if code, _ := call("CreateSIPDispatchRule", strings.Replace(rule, "1234", "5678", 1)); code != 200 {
		t.Errorf("another PIN: %d", code)
	}
	for _, tt := range []struct{ update, trunks string }{
		{`{"trunk_ids":{"set":["a","b"]},"name":"new","attributes":{"x":"1","y":"2"}}`, "[a b]"},
		{`{"trunk_ids":{"add":["b","c"],"remove":["a","d"]},"attributes":{"x":""}}`, "[b c]"},
		{`{"metadata":"m"}`, "[b c]"},
		{`{"trunk_ids":{}}`, "invalid_argument"},
		{`{"trunk_ids":{"clear":true,"add":["a"]}}`, "invalid_argument"},
		{`{"trunk_ids":{"set":["a"],"remove":["b"]}}`, "invalid_argument"},
		{`{"trunk_ids":{"add":[""]}}`, "invalid_argument"},
		{`{"trunk_ids":{"clear":true}}`, "[]"},
	} {
		_, r := call("UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`","update":`+tt.update+`}`)
		if r["code"] == nil && fmt.Sprint(r["trunk_ids"]) == tt.trunks && r["name"] == "new" && fmt.Sprint(r["rule"]) == fmt.Sprint(made["rule"]) {
			continue
		}
		if r["code"] != tt.trunks {
			t.Errorf("%s: %v, want %s", tt.update, r, tt.trunks)
		}
	}
	if _, r := call("UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`","update":{}}`); fmt.Sprint(r["attributes"]) != "map[y:2]" || r["metadata"] != "m" {
		t.Errorf("after the updates: %v", r)
	}
	if _, l := call("ListSIPDispatchRule", `{}`); len(l["items"].([]any)) != 2 {
		t.Errorf("rules: %v", l)
	}
	if _, deleted := call("DeleteSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`"}`); deleted["name"] != "new" {
		t.Errorf("deleted %v", deleted)
	}
	if code, _ := call("DeleteSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`"}`); code != 404 {
		t.Errorf("deleted twice: %d", code)
	}
}

func TestCalledReportsMutatingCalls(t *testing.T) {
	h := newHandler(t)
	var got []Call
	h.cfg.Called = func(c Call) { got = append(got, c) }
	admin, err := auth.Mint(key, secret, &auth.Claims{Identity: "meet", Video: &auth.Grants{RoomCreate: true, SIPAdmin: true}}, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{
		{admin, "RoomService/DeleteRoom", `{"room":"a"}`},
		{admin, "RoomService/DeleteRoom", `{"room":"none"}`},
		{admin, "RoomService/DeleteRoom", `{"room":"fault"}`},
		{admin, "SIP/ListSIPDispatchRule", `{}`},
		{token(t, &auth.Grants{RoomJoin: true}), "RoomService/DeleteRoom", `{"room":"a"}`},
	} {
		r := httptest.NewRequest(http.MethodPost, Prefix+"livekit."+c[1], strings.NewReader(c[2]))
		r.Header.Set("Authorization", "Bearer "+c[0])
		r.Header.Set("Content-Type", "application/json")
		h.ServeHTTP(httptest.NewRecorder(), r)
	}
	call := Call{Key: key, Caller: "meet", Method: "RoomService/DeleteRoom"}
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
