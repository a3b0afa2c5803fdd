package integration

import (
	"encoding/json"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

func TestAuthorsDeleteTheirOwnMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 13701)
		ann, bob := c.visit("lyon", "Ann", link).entersByPage("guest"), c.visit("brest", "Bob", link).entersByPage("guest")
		ann.chat("1", "first")
		ann.chat("2", "second")
		bob.chat("1", "third")
		remove := func(v *visitor, code, identity, id string) {
			t.Helper()
			v.expect(code, "POST chat/delete", object{"identity": identity, "id": id})
			time.Sleep(propagation)
		}
		remove(bob, "forbidden", ann.ownIdentity, "1")
		remove(bob, "forbidden", "an agent", "1")
		remove(ann, "", ann.ownIdentity, "1")

		host.act("chat/mode", object{"mode": "off"})
		remove(ann, "forbidden", ann.ownIdentity, "invented")
		remove(ann, "", ann.ownIdentity, "2")
		remove(ann, "", ann.ownIdentity, "2") // a retry
		if got, _ := json.Marshal(bob.expect("", "GET chat", nil).Messages); string(got) != `[{"Text":"third"}]` {
			t.Errorf("the history is %s", got)
		}
		if n := countTopic(bob.Client, livekit.ChatDeletedTopic); n != 3 {
			t.Errorf("Bob's page is notified of %d deletions", n)
		}
	})
}

func TestATokenDeletesOnlyItsOwnMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 13702, 10*time.Millisecond, "paris")
		page := client.Options{BuiltInPage: true}
		ann, bob := c.JoinWith("paris", "board", "ann", page), c.JoinWith("paris", "board", "bob", page)
		ann.chat("1", "a")
		bob.chat("2", "b")
		for _, id := range []string{"1", "2"} {
			url := "http://" + c.Nodes["paris"].Host.IP().String() + ":7880/rtc/chat?id=" + id
			r, err := http.NewRequest(http.MethodDelete, url, nil)
			check(t, err)
			r.Header.Set("Authorization", "Bearer "+ann.Token())
			res, err := c.httpTransport("paris").RoundTrip(r)
			check(t, err)
			check(t, res.Body.Close())
		}
		if got := bob.chatVia("paris", "GET", nil); got != "b" {
			t.Errorf("the history is %q", got)
		}
	})
}

func TestChatNotesPassAClosedChatAtTheirOwnRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 13703)
		ann := c.visit("lyon", "Ann", link).entersByPage("guest")
		ann.OpenData()
		host.OpenData()
		host.act("chat/mode", object{"mode": "off"})
		host.act("chat/private", object{"on": false})
		for range 100 {
			for _, topic := range []string{livekit.ChatNoteTopic, "other"} {
				check(t, ann.SendPacket(false, &livekit.DataPacket{
					DestinationIdentities: []string{host.ownIdentity},
					Value:                 &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: &topic}},
				}))
			}
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(propagation)
		notes, others := countTopic(host.Client, livekit.ChatNoteTopic), countTopic(host.Client, "other")
		if notes < 20 || notes > 35 || others > 0 {
			t.Errorf("the host receives %d notes and %d other packets", notes, others)
		}
	})
}

func countTopic(p *Client, topic string) (n int) {
	for _, packet := range p.Data() {
		if packet.GetUser().GetTopic() == topic {
			n++
		}
	}
	return n
}
