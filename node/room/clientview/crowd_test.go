package clientview

import (
	"fmt"
	"testing"
	"time"

	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func TestMutedArrivalsAreBatchedInACrowd(t *testing.T) {
	members, version, now := roster.New(), uint64(1), time.Unix(1e9, 0)
	if _, err := members.Snapshot("paris", &roompb.Roster{Version: version}); err != nil {
		t.Fatal(err)
	}
	p := NewParticipants(members)
	report := func(identity string, muted bool) (immediate bool) {
		version++
		info := &livekit.ParticipantInfo{Identity: identity, Sid: "PA_" + identity, Tracks: []*livekit.TrackInfo{{Sid: "TR_" + identity, Muted: muted}}}
		changes, err := members.Delta("paris", &roompb.Roster{Version: version, Members: []*roompb.Member{{Info: info, Version: version}}})
		if err != nil {
			t.Fatal(err)
		}
		all, _ := p.Change(changes, now)
		return len(all) > 0
	}
	for i := range crowdSize + 20 {
		if got := report(fmt.Sprint(i), true); got != (i < crowdSize) {
			t.Fatalf("arrival %d: immediate is %t", i, got)
		}
	}
	if report("ann", true); len(p.Batched("ann")) != 1 {
		t.Error("a subscriber cannot get the batched update early")
	}
	if !report("ann", false) || !report("ann", true) {
		t.Error("unmuting or muting was batched")
	}
	if batch := p.Due(now.Add(crowdInterval)); len(batch) != 20 {
		t.Errorf("%d updates in the batch, want 20", len(batch))
	}
	if len(p.Introduce(fmt.Sprint(crowdSize))) != 1 {
		t.Error("data can overtake a batch that is still being written")
	}
}
