package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/quality/monthly"
	adminpb "maille/proto/admin"
	sessionspb "maille/proto/sessions"
)

func TestUsageAndSearchByMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4790, 20*time.Millisecond, enableMeetings, "paris", "lyon", "marseille")
		m := c.createMeeting("paris", "link")
		guest := c.visit("lyon", "guest", m.GuestLink).enters("guest")
		host := c.visit("paris", "host", m.HostLink).enters("host")
		time.Sleep(time.Minute)
		host.act("end", nil)
		time.Sleep(monthly.FlushInterval + propagation)
		admin := c.Nodes["marseille"].Node.Admin()
		report, err := admin.Usage(t.Context(), new(adminpb.UsageRequest))
		if err != nil || len(report.Csv) != 2 || report.Csv[1] != time.Now().UTC().Format("2006-01")+",1,2,2,0.0" ||
			!strings.HasSuffix(report.CsvFr[1], ";1;2;2;0,0") {
			t.Errorf("usage: %v, %v", report, err)
		}
		for _, room := range []string{"CÖUNCIL", m.Id, m.GuestLink} {
			if found, err := admin.ListSessions(t.Context(), &sessionspb.ListRequest{Room: room}); err != nil || len(found.Sessions) != 2 || found.Sessions[0].Title != m.Title {
				t.Errorf("the calls of %s: %v, %v", room, found, err)
			}
		}
		for _, nothing := range []bool{false, true} {
			if erased, err := admin.EraseSessions(t.Context(), &sessionspb.EraseRequest{Identity: guest.ownIdentity}); err != nil || erased.NothingFound != nothing {
				t.Errorf("erasure: %v, %v", erased, err)
			}
		}
	})
}
