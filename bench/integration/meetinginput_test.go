package integration

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	adminpb "maille/proto/admin"
)

func TestMeetingBadRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4705, time.Millisecond, func(cfg *config.Config) { cfg.Meetings.Enabled = cfg.Name == "paris" }, "paris", "lyon")
		m, other := c.createMeeting("paris", "link"), c.createMeeting("paris", "link")
		if status, _ := c.get("lyon", "/m/"); status != http.StatusNotFound {
			t.Errorf("a node without the service answers %d", status)
		}
		host, guest := c.visit("paris", "Host", m.HostLink).gets("host"), c.visit("paris", "Guest", m.GuestLink).gets("guest")
		neighbour := c.visit("paris", "Neighbour", other.HostLink).gets("host")

		payload, signature, _ := strings.Cut(guest.pass, ".")
		text, err := base64.RawURLEncoding.DecodeString(payload)
		check(t, err)
		promoted := base64.RawURLEncoding.EncodeToString([]byte(strings.Replace(string(text), "guest-", "host-", 1)))
		eve := c.visit("paris", "Eve", m.GuestLink)
		for _, eve.pass = range []string{neighbour.pass, promoted + "." + signature, promoted + ".", guest.firstToken, ""} {
			eve.expect("not_found", "POST lock", object{"on": true})
		}
		for _, eve.link = range []string{"", guest.link[:25], guest.link + "a", neighbour.link, host.hostKey, m.Pin} {
			eve.gets("not_found")
		}
		eve.link = guest.link
		for _, eve.hostKey = range []string{guest.link, neighbour.hostKey} {
			eve.gets("bad_host_key")
		}
		for _, eve.id = range []string{other.Id, "0000aaaaaaaaaa", "x"} {
			eve.hostKey = ""
			eve.gets("not_found")
		}
		eve.expect("sign_in_required", "POST ..", nil)

		guest.expect("invalid", "POST join", object{"name": strings.Repeat("é", 61)})
		guest.expect("invalid", "POST join", object{"padding": strings.Repeat("x", 16<<10)})
		guest.expect("subtitles_unavailable", "POST subtitles", nil)
		host.expect("invalid", "POST lock", nil)
		host.expect("invalid", "POST admit", object{"ids": []string{"../lock"}})
		host.expect("invalid", "PATCH", object{"access": "signed_in"})

		// Another site cannot use a host's cookies. Another node's page can use a pass.
		pass := host.pass
		host.reload()
		for _, host.header = range []http.Header{{"Sec-Fetch-Site": {"cross-site"}}, {"Sec-Fetch-Site": {"same-site"}}, {"Origin": {"https://example.net"}}} {
			for _, request := range []string{"POST lock", "POST join", "POST revoke", "POST ..", "PATCH", "DELETE"} {
				host.expect("forbidden", request, object{"on": true})
			}
			if r := host.expect("", "GET state", nil); r.Locked || r.header.Get("Access-Control-Allow-Origin") != "" {
				t.Errorf("after requests from another site: %+v", r)
			}
		}
		host.pass = guest.pass
		host.expect("forbidden", "POST lock", object{"on": true})
		host.pass = pass
		if r := host.act("lock", object{"on": true}); r.header.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("a response to a pass has the headers %v", r.header)
		}

		list, err := c.operatorClient("lyon").ListMeetings(t.Context(), &adminpb.ListMeetingsRequest{Find: "COUNC", Limit: 1})
		if check(t, err); list.Total != 2 || len(list.Meetings) != 1 || list.Meetings[0].Id != other.Id || list.Meetings[0].HostLink != "" {
			t.Errorf("the operator's list: %v", list)
		}
	})
}

func TestMeetingFlood(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4706, time.Millisecond, enableMeetings, "paris")
		m, other := c.createMeeting("paris", ""), c.createMeeting("paris", "")
		host := c.visit("paris", "Host", m.HostLink).gets("host")
		stored := func() int { return int(c.Metrics("paris")["maille_raft_applied_total"]) }
		flood := func(v *visitor, requests int) (places int) {
			for range requests {
				if v.clearCookies(); v.ask() == "approval" {
					places++
				}
			}
			return places
		}
		before, eve := stored(), c.visit("paris", "Eve", m.GuestLink)
		if places := flood(eve, 210); places != 200 {
			t.Errorf("one address took %d places", places)
		}
		c.visit("paris", "Ann", m.GuestLink).gets("approval")
		flood(c.visit("paris", "Eve", m.GuestLink), 50)
		for i := range 100 {
			if places := flood(c.visit("paris", fmt.Sprint("Bot ", i), m.GuestLink), 3); places != 2 {
				t.Fatalf("address %d took %d places in a crowded waiting room", i, places)
			}
		}
		bob := c.visit("paris", "Bob", m.GuestLink).gets("full")
		c.visit("paris", "Cleo", other.GuestLink).gets("approval")

		_, ids := host.queue()
		host.act("refuse", object{"ids": ids})
		if places := flood(eve, 3); places != 0 {
			t.Errorf("a refused address took %d places again", places)
		}
		bob.gets("approval")
		time.Sleep(91 * time.Second)
		if names, _ := host.queue(); names != nil || flood(eve, 1) != 1 {
			t.Errorf("places have not expired: %q", names)
		}
		if added := stored() - before; before == 0 || added > 10 { // the node has entries of its own
			t.Errorf("the flood added %d entries to Raft", added)
		}
	})
}
