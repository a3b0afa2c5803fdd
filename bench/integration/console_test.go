package integration

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"maille/bench/load/client"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

const consoleAddr = "127.0.0.1:6789"

// trends requests the console's trends without a credential.
func (c *Cluster) trends(node string) *adminpb.Trends {
	c.t.Helper()
	local := &http.Client{Transport: &http.Transport{DialContext: c.Nodes[node].Host.DialContext, DisableKeepAlives: true}}
	res, err := local.Get("http://" + consoleAddr + "/console/trends")
	check(c.t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	check(c.t, err)
	out := new(adminpb.Trends)
	if err := protojson.Unmarshal(body, out); err != nil {
		c.t.Fatalf("%s: %s", res.Status, body)
	}
	return out
}

// A node that has just restarted shows the load and the failed joins from before, and names a node that does not answer.
func TestTrendsOutlastARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 13801, 5*time.Millisecond, func(c *config.Config) { c.Admin, c.Room.MaxParticipants = consoleAddr, 2 }, "paris", "lyon", "brest")
		ann, bob := c.Join("paris", "standup", "ann"), c.Join("lyon", "standup", "bob")
		time.Sleep(time.Second)
		for _, entry := range []string{"paris", "lyon"} {
			if _, err := c.Connect(entry, client.Options{Token: c.Token(defaultClaims("eve", "standup"))}, ""); err == nil {
				t.Fatal("a full room admitted a participant")
			}
		}
		time.Sleep(time.Minute)
		ann.Close()
		bob.Close()
		c.Stop(c.Nodes["brest"])
		time.Sleep(30 * time.Second)
		c.Restart(c.Nodes["brest"])
		time.Sleep(5 * time.Second)

		got, refused := c.trends("brest"), uint32(0)
		for _, s := range got.Samples {
			refused += s.RefusedJoins
		}
		met := slices.ContainsFunc(got.Samples, func(s *adminpb.TrendSample) bool { return s.Load.GetParticipants() == 2 && s.Load.Rooms == 1 })
		if last := got.Samples[len(got.Samples)-1]; !met || refused != 2 || last.Load == nil || last.Load.Participants != 0 || len(got.Unreachable) > 0 {
			t.Errorf("got %v", got)
		}
		c.Kill("lyon")
		if got := c.trends("brest"); !slices.Equal(got.Unreachable, []string{"lyon"}) || len(got.Samples) < 3 {
			t.Errorf("without lyon: %v", got)
		}
	})
}

func TestHistoryNamesAClientCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 13802, 5*time.Millisecond, "paris")
		ann, bob := c.Join("paris", "standup", "ann"), c.Join("paris", "standup", "bob")
		time.Sleep(2 * time.Second)
		ann.Drop()
		bob.Close()
		time.Sleep(30 * time.Second)
		all := c.recorded("standup")
		if s := all["ann"]; s.GetLeaveReason() != "STATE_MISMATCH" || !s.Ending.GetCrash() || !strings.HasPrefix(s.Ending.Text, "The client crashed") {
			t.Errorf("ann: %v", s)
		}
		if e := all["bob"].GetEnding(); e.GetCrash() || e.GetText() != "The participant left." {
			t.Errorf("bob: %v", e)
		}
	})
}

func TestRoomsHaveTheTitleOfTheirMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 13803, 5*time.Millisecond, enableMeetings, "paris")
		m := c.createMeeting("paris", "link")
		c.visit("paris", "host", m.HostLink).enters("host")
		c.Join("paris", "standup", "ann")
		found, err := c.Nodes["paris"].Node.Admin().Status(t.Context(), &adminpb.StatusRequest{FindRoom: strings.ToUpper(m.Title)})
		if rooms := found.GetRooms(); len(rooms) != 1 || rooms[0].Name != m.Room || rooms[0].Title != m.Title || c.Show("paris", m.Room).Room.Title != m.Title {
			t.Errorf("got %v, %v", rooms, err)
		}
	})
}
