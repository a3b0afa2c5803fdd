package room

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/quality/sessions/verdict"
	"maille/node/room/media"
	roompb "maille/proto/room"
)

func TestTraceFollowsATrackThroughItsGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lan, wan := &roompb.LinkHealth{From: "lyon-1"}, &roompb.LinkHealth{From: "paris"}
		h := health{links: map[string]*roompb.LinkHealth{"lyon-1": lan}, reports: make(map[string]healthReport)}
		h.update("lyon-1", &roompb.Health{Links: []*roompb.LinkHealth{{From: "brest"}, wan}})
		h.update("paris", &roompb.Health{Node: new(roompb.NodeHealth), Uplinks: map[string]*roompb.UplinkHealth{"ada": {}, "bob": {}}})
		trace := func() (up verdict.Upstream) {
			h.trace(&up, media.Reception{Publisher: "ada", Origin: "paris", Via: "lyon-1"})
			return up
		}
		if up := trace(); !slices.Equal(up.Links, []*roompb.LinkHealth{lan, wan}) || len(up.Sources) != 1 || len(up.Nodes) != 1 {
			t.Errorf("got %+v, want both links from paris, that node and ada", up)
		}
		time.Sleep(healthTimeout)
		if up := trace(); len(up.Links) != 1 || len(up.Sources)+len(up.Nodes) != 0 {
			t.Errorf("after the reports have expired: got %+v, want only this node's link", up)
		}
	})
}
