package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// A client that sends JSON receives JSON, whether it is connected directly or proxied through another node. Unknown
// messages are ignored.
func TestClientThatSpeaksJSON(t *testing.T) {
	for name, region := range map[string]string{"here": "", "by another node": "lyon"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { speakJSON(t, region) })
		})
	}
}

func speakJSON(t *testing.T, region string) {
	c := Start(t, 74, 20*time.Millisecond, "paris", "lyon")
	bob := c.Join("paris", "standup", "bob")
	yes := true
	claims := &auth.Claims{Identity: "ann", Video: &auth.Grants{RoomJoin: true, Room: "standup", CanUpdateOwnMetadata: &yes}}
	q := url.Values{"access_token": {c.Token(claims)}, "protocol": {"17"}, "region": {region}}
	ws, _, err := websocket.Dial(t.Context(), fmt.Sprintf("ws://%s:7880/rtc?%s", c.Nodes["paris"].Host.IP(), q.Encode()), &websocket.DialOptions{HTTPClient: &http.Client{Transport: c.httpTransport("paris")}})
	check(t, err)
	defer ws.CloseNow()
	ws.SetReadLimit(1 << 20)
	texts := 0
	hear := func(what string, is func(*livekit.SignalResponse) bool) {
		t.Helper()
		for {
			kind, b, err := ws.Read(t.Context())
			if err != nil {
				t.Fatalf("%s: %v", what, err)
			}
			m := new(livekit.SignalResponse)
			if kind == websocket.MessageText {
				texts++
				err = protojson.Unmarshal(b, m)
			} else {
				if texts > 0 {
					t.Errorf("%s: not in JSON after JSON", what)
				}
				err = proto.Unmarshal(b, m)
			}
			check(t, err)
			if is(m) {
				return
			}
		}
	}
	say := func(m any) {
		t.Helper()
		b, err := json.Marshal(m)
		check(t, err)
		check(t, ws.Write(t.Context(), websocket.MessageText, b))
	}
	hear("join", func(m *livekit.SignalResponse) bool { return m.GetJoin() != nil })
	say(map[string]any{"aMessageOfTomorrow": map[string]any{"x": 1}})
	say(map[string]any{"pingReq": map[string]any{"timestamp": "123", "tomorrow": true}})
	hear("pong", func(m *livekit.SignalResponse) bool { return m.GetPongResp().GetLastPingTimestamp() == 123 })
	say(map[string]any{"updateMetadata": map[string]any{"requestId": 7, "name": "Ann", "attributes": map[string]string{"hand": "up"}}})
	hear("answer", func(m *livekit.SignalResponse) bool { return m.GetRequestResponse().GetRequestId() == 7 })
	bob.Wait("the change", func() bool {
		p := bob.Participants()["ann"]
		return p.GetName() == "Ann" && p.GetAttributes()["hand"] == "up"
	})
	say(map[string]any{"leave": map[string]any{}})
	bob.Wait("ann to leave", func() bool { return bob.Participants()["ann"] == nil })
	if texts == 0 {
		t.Error("nothing in JSON")
	}
}

// Clients periodically receive a refreshed token that expires later than the previous one.
func TestTokensAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 75, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		for range 3 {
			before := ann.Token()
			time.Sleep(5*time.Minute + time.Second)
			if ann.Token() == before {
				t.Fatal("the token is five minutes old")
			}
		}
		time.Sleep(2 * time.Minute)
		again, err := c.Connect("paris", client.Options{Token: ann.Token()}, "")
		if err != nil {
			t.Fatalf("joining with the newest token: %v", err)
		}
		again.Close()
	})
}
