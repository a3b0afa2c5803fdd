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

// SetHand records when an attendee raised their hand. The zero time lowers it.
func (ds *Store) SetHand(m *meetpb.Meeting, a rights.Attendee, since time.Time) {
	key := directory.RoundKey(m, a.Person())
	if since.IsZero() {
		ds.hands.Unshare(key)
		return
	}
	_ = ds.hands.Share(key, &meetpb.Decision{On: true, MadeMs: since.UnixMilli()}) // maille status reports a full quota
}
