package clientview

import (
	"slices"
	"testing"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func publisher(identity string, tracks ...string) *roompb.Member {
	m := member(identity, "PA_"+identity, 1)
	m.History = new(roompb.History)
	for _, sid := range tracks {
		m.Info.Tracks = append(m.Info.Tracks, &livekit.TrackInfo{Sid: sid})
	}
	return m
}

func departed(lists ...[]Update) (identities []string) {
	for _, u := range slices.Concat(lists...) {
		if u.info.State == livekit.ParticipantInfo_DISCONNECTED {
			identities = append(identities, u.Identity())
		}
	}
	slices.Sort(identities)
	return identities
}

// A standby loses the node that had the whole meeting. Ann and Bob resume in time, Cleo too late, Dan leaves through another
// node, and the phone call has ended with its node.
func TestDeparturesAfterNodeFailure(t *testing.T) {
	now := time.Unix(1e9, 0)
	ann, bob, cleo, dan, phone := publisher("ann"), publisher("bob", "TR_b1", "TR_b2"), publisher("cleo", "TR_c"), publisher("dan"), publisher("phone", "TR_p")
	phone.History = nil
	p := viewOf(t, now, ann, bob, cleo, dan, phone)
	expect := func(what string, got []string, want ...string) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	resume := func(m *roompb.Member) (added []string) {
		m.Version = p.roster.Version(m.Info.Identity) + 1
		changes, err := p.roster.Snapshot(m.Info.Identity, &roompb.Roster{Version: m.Version, Members: []*roompb.Member{m}})
		if err != nil {
			t.Fatal(err)
		}
		all, _ := p.Change(changes, now)
		return all[0].AddedTracks
	}

	expect("departures at the failure", departed(p.Change(p.roster.Forget("lyon"), now)), "phone")
	now = now.Add(AbsenceTimeout - time.Second)
	expect("departures for a resuming client", departed(p.Everything(ann.Info, Viewer{Identity: "ann"})), "phone")
	if n := len(p.Listed()); n != 4 {
		t.Errorf("tokens list %d sessions, want 4", n)
	}
	resume(publisher("ann"))
	expect("tracks added by a resume in time", resume(publisher("bob", "TR_b1")))
	expect("tracks added after the takeover", resume(publisher("bob", "TR_b1", "TR_b2")), "TR_b2")

	p.roster.Bury([]*roompb.Tombstone{{Member: dan, Ended: true, Reason: livekit.DisconnectReason_CLIENT_INITIATED}})
	expect("departures before the timeout", departed(p.Overdue(now), p.Missed(now)), "dan")
	now = now.Add(time.Second)
	expect("departures at the timeout", departed(p.Overdue(now), p.Overdue(now), p.Missed(now)), "cleo")
	expect("tracks added by a late resume", resume(publisher("cleo", "TR_c")), "TR_c")
}
