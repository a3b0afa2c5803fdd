package integration

import (
	"bytes"
	"encoding/json"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	"maille/proto/livekit"
)

// chat writes a message as the built-in page and LiveKit's components do.
func (p *Client) chat(id, text string, to ...string) {
	p.c.t.Helper()
	p.OpenData()
	for _, packet := range []*livekit.DataPacket{
		{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
			StreamId: id, Topic: "lk.chat",
			ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: new(livekit.DataStream_TextHeader)},
		}}},
		{Value: &livekit.DataPacket_StreamChunk{
			StreamChunk: &livekit.DataStream_Chunk{StreamId: id, Content: []byte(text)},
		}},
		{Value: &livekit.DataPacket_StreamTrailer{StreamTrailer: &livekit.DataStream_Trailer{StreamId: id}}},
	} {
		packet.DestinationIdentities = to
		check(p.c.t, p.SendPacket(true, packet))
	}
	time.Sleep(propagation)
}

// chatVia sends a request to a node with the client's token, and returns the texts in the response or its error code.
func (p *Client) chatVia(node, method string, body object) (texts string) {
	p.c.t.Helper()
	content, err := json.Marshal(body)
	check(p.c.t, err)
	r, err := http.NewRequest(method, "http://"+p.c.Nodes[node].Host.IP().String()+":7880/rtc/chat",
		bytes.NewReader(content))
	check(p.c.t, err)
	r.Header.Set("Authorization", "Bearer "+p.Token())
	res, err := p.c.httpTransport(node).RoundTrip(r)
	check(p.c.t, err)
	defer res.Body.Close()
	var reply struct {
		Code     string
		Messages []struct{ Text string }
	}
	_ = json.NewDecoder(res.Body).Decode(&reply) // the response to a POST is empty
	for _, m := range reply.Messages {
		texts += m.Text
	}
	time.Sleep(propagation)
	return reply.Code + texts
}

// The built-in page also recovers chat outside the meeting service, and the copies stay in the room's regions.
func TestChatHistoryOfARestrictedRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 7305, 10*time.Millisecond, func(cfg *config.Config) {
			cfg.RoomRegions = config.RoomRegions{"board": {"lyon", "paris"}}
		}, "paris", "lyon", "brest")
		ann := c.JoinWith("paris", "board", "ann", client.Options{BuiltInPage: true})
		say := func(text string) { ann.chat(text, text) }
		reads := func(p *Client, node, want string) {
			t.Helper()
			if got := p.chatVia(node, "GET", nil); got != want {
				t.Errorf("%s gives %q, want %q", node, got, want)
			}
		}
		returns := func(goAway func() error, missed string) *Client {
			check(t, goAway())
			ann.Wait("the departure", func() bool { return len(ann.Participants()) == 0 })
			say(missed)
			defer time.Sleep(propagation)
			return c.Join("lyon", "board", "bob")
		}
		say("a")
		bob := c.Join("lyon", "board", "bob")
		reads(bob, "lyon", "")
		say("b")
		bob.chat("sdk", "another application's")
		bob = returns(bob.Drop, "c")
		reads(bob, "lyon", "bc")
		bob = returns(bob.Close, "d")
		reads(bob, "paris", "bc")
		reads(c.Join("paris", "other", "bob"), "paris", "")

		reads(ann, "brest", "")
		stored := func(node string) float64 { return c.Metrics(node)[`maille_store_entries{table="chat/message"}`] }
		if stored("lyon") != 4 || stored("brest") != 0 {
			t.Errorf("lyon has %v messages, and brest %v", stored("lyon"), stored("brest"))
		}
		c.Part()
		c.waitFor(2*time.Minute, "the chat to be erased", func() bool {
			time.Sleep(5 * time.Second)
			return stored("lyon")+stored("paris") == 0
		})
	})
}
