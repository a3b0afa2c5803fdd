package cutover

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"maille/node/config"
	cutoverpb "maille/proto/cutover"
)

func TestShareSelectsItsPercentageAndKeepsEarlierRooms(t *testing.T) {
	const rooms = 10_000
	selected := make(map[string]bool)
	for _, share := range []uint32{0, 1, 10, 50, 100} {
		for i := range rooms {
			room := fmt.Sprint("room-", i)
			if ruledSide(&cutoverpb.Rule{Share: share}, room, "") == mailleSide {
				selected[room] = true
			} else if selected[room] {
				t.Fatalf("%d%% lacks %s, which a smaller share has", share, room)
			}
		}
		if want := int(share) * rooms / fullShare; len(selected) < want*8/10 || len(selected) > want*12/10 || share == fullShare && len(selected) != rooms {
			t.Errorf("%d%% selects %d of %d rooms", share, len(selected), rooms)
		}
	}
}

func TestPatternsAndScopes(t *testing.T) {
	rule := &cutoverpb.Rule{Rooms: []string{"pilot-*", "exact"}, Scopes: []string{"justice"}}
	for _, tt := range []struct {
		room, scope string
		want        side
	}{
		{"pilot-1", "", mailleSide},
		{"exact", "", mailleSide},
		{"exactly", "", livekitSide},
		{"any", "justice", mailleSide},
		{"any", "health", livekitSide},
	} {
		if got := ruledSide(rule, tt.room, tt.scope); got != tt.want {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}

func TestVerdict(t *testing.T) {
	confirmed := time.UnixMilli(1_000_000)
	assigned := func(s side, created time.Duration, mark int64) *cutoverpb.Assignment {
		return &cutoverpb.Assignment{Side: s, CreatedMs: confirmed.Add(created).UnixMilli(), ReleasingMs: mark}
	}
	for name, tt := range map[string]struct {
		knowledge
		want verdict
	}{
		"new":                          {knowledge{current: true}, commit},
		"here":                         {knowledge{current: true, assignment: assigned(mailleSide, 0, 0)}, serve},
		"on LiveKit":                   {knowledge{current: true, assignment: assigned(livekitSide, 0, 0)}, forward},
		"marked here":                  {knowledge{current: true, assignment: assigned(mailleSide, 0, 1)}, commit},
		"marked on LiveKit":            {knowledge{current: true, assignment: assigned(livekitSide, 0, 1)}, commit},
		"older than the cutover":       {knowledge{current: true, open: true}, serve},
		"split, follows the record":    {knowledge{current: true, open: true, assignment: assigned(livekitSide, 0, 0)}, forward},
		"stale, new":                   {knowledge{}, refuse},
		"stale, open":                  {knowledge{open: true}, serve},
		"stale, on LiveKit":            {knowledge{assignment: assigned(livekitSide, 0, 0)}, forwardIfRunning},
		"stale, held by the leader":    {knowledge{assignment: assigned(mailleSide, trustMargin, 0)}, serve},
		"stale, too new to be held":    {knowledge{assignment: assigned(mailleSide, trustMargin+time.Millisecond, 0)}, refuse},
		"stale, possibly released too": {knowledge{assignment: assigned(mailleSide, 0, 1)}, refuse},
	} {
		tt.confirmed = confirmed
		if got := tt.verdict(); got != tt.want {
			t.Errorf("%s: verdict %d, want %d", name, got, tt.want)
		}
	}
}

func TestFirstSide(t *testing.T) {
	down := errors.New("down")
	for _, tt := range []struct {
		wanted      side
		here, there bool
		err         error
		want        side
	}{
		{mailleSide, false, false, nil, mailleSide},
		{mailleSide, false, true, nil, livekitSide},
		{mailleSide, false, false, down, noSide},
		{livekitSide, false, false, down, livekitSide},
		{livekitSide, true, false, down, mailleSide},
	} {
		got, err := firstSide(tt.wanted, tt.here, func() (bool, error) { return tt.there, tt.err })
		if got != tt.want || (err != nil) != (tt.want == noSide) {
			t.Errorf("%+v: %v, %v", tt, got, err)
		}
	}
}

func TestCheckRule(t *testing.T) {
	scopes := config.Scopes{{Name: "justice"}}
	if err := checkRule(&cutoverpb.Rule{Share: 100, Rooms: []string{"*"}, Scopes: []string{"justice"}}, scopes); err != nil {
		t.Error(err)
	}
	for _, rule := range []*cutoverpb.Rule{{Share: 101}, {Rooms: []string{""}}, {Scopes: []string{""}}, {Scopes: []string{"justise"}}} {
		if checkRule(rule, scopes) == nil {
			t.Errorf("%v is accepted", rule)
		}
	}
}
