package decisions

import (
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// handKind lets a raised hand survive a reload. It has its own quota, so that an audience cannot use up the hosts'.
var handKind = store.Kind{
	Name: "raised hands", Prefix: "meet/hand/", MaxEntries: 100_000, MaxBytes: 16 << 20, Life: time.Hour, Relay: true,
}

// SetHand records that an attendee has raised or lowered their hand. A lowered one is kept, because it overrides the
// raised one in a token from before an outage.
func (ds *Store) SetHand(m *meetpb.Meeting, a rights.Attendee, raised bool, at time.Time) {
	if key := directory.RoundKey(m, a.Person()); guestFits(ds.hands, m, key) {
		ds.setHand(key, raised, at)
	}
}

func (ds *Store) setHand(key string, raised bool, at time.Time) {
	d := &meetpb.Decision{On: raised, MadeMs: at.UnixMilli()}
	if old, _ := ds.hands.Get(key); !raised { // the clock of the node that dated the hand may be ahead
		d.MadeMs = max(d.MadeMs, old.GetMadeMs())
	}
	_ = ds.hands.Share(key, d) // maille status reports a full quota
}

// LowerAbsentHands lowers the hands of everyone except those who are present.
func (ds *Store) LowerAbsentHands(m *meetpb.Meeting, present []rights.Attendee) {
	kept := make(map[string]bool, len(present))
	for _, a := range present {
		kept[directory.RoundKey(m, a.Person())] = true
	}
	for _, row := range ds.hands.List(directory.RoundKey(m, "")) {
		if row.Value.On && !kept[row.ID] {
			ds.setHand(row.ID, false, ds.now())
		}
	}
}
