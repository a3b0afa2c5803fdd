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

func TestExpectedSessions(t *testing.T) {
	lost := func(change func(*roompb.Tombstone)) *roompb.Tombstone {
		out := &roompb.Tombstone{Member: publisher("bob", "TR_b")}
		change(out)
		return out
	}
	unchanged := func(*roompb.Tombstone) {}
	later := func(ts *roompb.Tombstone) { ts.Member.Info.Sid, ts.Member.JoinedNs = "PA_later", 1 }
	laterEnded := func(ts *roompb.Tombstone) { later(ts); ts.Ended = true }
	ann := Viewer{Identity: "ann"}
	for name, tt := range map[string]struct {
		changes []func(*roompb.Tombstone) // one for each of Bob's tombstones
		listed  []*roompb.Member
		viewer  Viewer
		want    []string // sids
	}{
		"may resume":    {changes: list(unchanged), viewer: ann, want: []string{"PA_bob"}},
		"two sessions":  {changes: list(later, unchanged), viewer: ann, want: []string{"PA_later"}},
		"left later":    {changes: list(unchanged, laterEnded), viewer: ann},
		"has rejoined":  {changes: list(unchanged), viewer: ann, listed: []*roompb.Member{member("bob", "PA_new", 2)}},
		"the viewer":    {changes: list(unchanged), viewer: Viewer{Identity: "bob"}},
		"not on stage":  {changes: list(unchanged), viewer: Viewer{Identity: "ann", Audience: true}},
		"hidden":        {changes: list(func(ts *roompb.Tombstone) { ts.Member.Hidden = true }), viewer: ann},
		"cannot resume": {changes: list(func(ts *roompb.Tombstone) { ts.Member.History = nil }), viewer: ann},
		"overdue": {
			changes: list(func(ts *roompb.Tombstone) { ts.AgeMs = AbsenceTimeout.Milliseconds() }), viewer: ann,
		},
	} {
		now := time.Unix(1e9, 0)
		p := viewOf(t, now, tt.listed...)
		for _, change := range tt.changes {
			p.roster.Bury([]*roompb.Tombstone{lost(change)})
		}
		var got []string
		for _, u := range p.Expected(tt.viewer) {
			got = append(got, u.info.Sid)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: expected sessions are %v, want %v", name, got, tt.want)
		}
		p.Missed(now)
		p.Missed(now.Add(AbsenceTimeout))
		if n := len(p.Expected(tt.viewer)); n > 0 {
			t.Errorf("%s: %d sessions are expected after their departure", name, n)
		}
	}
}

func list[T any](items ...T) []T { return items }
