package clientview

import (
	"slices"
	"testing"
	"time"

	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func member(identity, sid string, joinedMs int64) *roompb.Member {
	return &roompb.Member{Info: &livekit.ParticipantInfo{Identity: identity, Sid: sid, JoinedAtMs: joinedMs}}
}

func viewOf(t *testing.T, now time.Time, members ...*roompb.Member) *Participants {
	p := NewParticipants(roster.New())
	changes, err := p.roster.Snapshot("lyon", &roompb.Roster{Version: 1, Members: members})
	if err != nil {
		t.Fatal(err)
	}
	p.Change(changes, now)
	return p
}

// Ann resumes on a node that has never listed three of the sessions that she knows. Bob has left, Cleo does not return,
// and Dan has rejoined on a node whose clock is behind. Tombstones and her token are each enough to correct her list.
func TestRosterAfterTakeover(t *testing.T) {
	for _, source := range []string{"tombstones", "token"} {
		t.Run(source, func(t *testing.T) {
			now := time.Unix(1e9, 0)
			ann, bob, cleo := member("ann", "ann1", 1), member("bob", "bob1", 2), member("cleo", "cleo1", 3)
			dan, eve := member("dan", "dan1", 9000), member("eve", "eve1", 5)
			before, after := viewOf(t, now, ann, bob, cleo, dan, eve), viewOf(t, now, member("dan", "dan2", 10), eve)
			c := &client{Viewer: Viewer{Identity: "ann"}, known: make(map[string]*livekit.ParticipantInfo)}
			send := func(lists ...[]Update) { c.receive(Messages(slices.Concat(lists...), c.Viewer)) }
			send(before.Everything(ann.Info, Viewer{Identity: "ann"}))

			var token, listing Listing
			if source == "tombstones" {
				after.roster.Bury([]*roompb.Tombstone{{Member: bob, Ended: true}, {Member: cleo}, {Member: dan, Ended: true}})
			} else if !token.Set(before.Listed(), "ann1") || token.Set(before.Listed(), "ann1") {
				t.Error("want exactly one new token")
			}
			listing.Resumed(token.Entries, now)
			send(listing.Departures(after, now))
			send(after.Everything(ann.Info, Viewer{Identity: "ann"}))
			send(after.Missed(now))
			if c.known["cleo"] == nil {
				t.Error("cleo was removed before she could resume")
			}
			now = now.Add(AbsenceTimeout)
			send(after.Missed(now), listing.Departures(after, now))
			var sids []string
			for _, info := range c.known {
				sids = append(sids, info.Sid)
			}
			if slices.Sort(sids); !slices.Equal(sids, []string{"ann1", "dan2", "eve1"}) {
				t.Errorf("ann lists %v", sids)
			}
			if n := len(after.Missed(now)) + len(listing.Departures(after, now)); n > 0 {
				t.Errorf("%d updates were repeated", n)
			}
		})
	}
}
