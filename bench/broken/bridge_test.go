package broken

import (
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// bridgeChat joins a room on two servers, and passes the nth message to the other one after each of delays(n). A proxy
// cannot repeat or reorder chat, because SCTP would repair that.
func bridgeChat(t *testing.T, servers [2]*server, room string, delays func(n int) []time.Duration) {
	claims := &auth.Claims{Identity: "bridge", Video: &auth.Grants{RoomJoin: true, Room: room}}
	token, err := auth.Mint(apiKey, apiSecret, claims, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	var ends [2]*client.Client
	for i, s := range servers {
		count := 0
		pass := func(p *livekit.DataPacket) {
			send := func() { _ = ends[1-i].SendData(true, p.GetUser().GetPayload()) }
			count++
			for _, d := range delays(count) {
				if d == 0 {
					send()
				} else {
					time.AfterFunc(d, send)
				}
			}
		}
		o := client.Options{URL: s.url(), Token: token, NoAutoSubscribe: true, OnData: pass}
		ends[i], err = client.Connect(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ends[i].Close() })
		if err := ends[i].OpenData(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
