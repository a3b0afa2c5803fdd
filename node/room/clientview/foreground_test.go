package clientview

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// Participants of a crowd unmute, raise hands, chat, leave and return at random. A short roster must list all who stand
// out, and be current for all that it lists.
func TestShortRosterFollowsTheForeground(t *testing.T) {
	const size = 2 * crowdSize
	now, random := time.Unix(1e9, 0), rand.New(rand.NewPCG(62, 0))
	var members []*roompb.Member
	for i := range size {
		members = append(members, member(fmt.Sprint(i), fmt.Sprint("PA_", i), 1))
	}
	p := viewOf(t, now, members...)
	page := &client{Viewer{Identity: "page", Short: true}, make(map[string]*livekit.ParticipantInfo)}
	for _, info := range p.List(Viewer{Identity: "page", Short: true}) {
		page.known[info.Identity] = info
	}
	send := func(list []Update) { page.receive(Messages(list, page.Viewer)) }
	for version := uint64(2); version < 1500; version++ {
		identity := fmt.Sprint(random.IntN(size))
		m := member(identity, fmt.Sprint("PA_", size+version), int64(version))
		if old := p.roster.Get(identity); old != nil {
			m = member(identity, old.Info.Sid, old.Info.JoinedAtMs)
		}
		m.Version, m.Info.Version = version, uint32(version)
		delta := &roompb.Roster{Version: version, Members: []*roompb.Member{m}}
		switch random.IntN(30) {
		case 0:
			m.Info.Tracks = []*livekit.TrackInfo{{Sid: "TR_" + identity}}
		case 1:
			m.Info.Attributes = map[string]string{"handRaisedAt": "1"}
		case 2:
			update, _, _ := p.Promote(identity, true)
			if send(update); p.roster.Get(identity) != nil && page.known[identity] == nil {
				t.Fatalf("%s sends data without being listed", identity)
			}
		case 3, 4, 5, 6, 7, 8:
			delta.Members, delta.Gone = nil, []string{identity}
		}
		changes, err := p.roster.Delta("lyon", delta)
		if err != nil {
			t.Fatal(err)
		}
		now = now.Add(time.Second)
		all, _ := p.Change(changes, now)
		send(all)
		send(p.Due(now))
		p.Expire(now)
	}
	send(p.Due(now.Add(crowdInterval)))
	for identity, info := range page.known {
		if m := p.roster.Get(identity); m == nil || m.Info.Version != info.Version {
			t.Errorf("%s is stale", identity)
		}
	}
	for _, m := range p.roster.Members() {
		if len(m.Info.Tracks)+len(m.Info.Attributes) > 0 && page.known[m.Info.Identity] == nil {
			t.Errorf("%s is missing", m.Info.Identity)
		}
	}
	if n := len(page.known); n > size/3 {
		t.Errorf("the short roster lists %d of %d", n, size)
	}
}
