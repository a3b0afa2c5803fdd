package decisions

import (
	"context"
	"strings"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// companionKind is keyed by identity, because the mode belongs to one tab. It has its own quota, so that participants
// cannot use up the hosts'.
var companionKind = store.Kind{
	Name: "companions", Prefix: "meet/companion/", MaxEntries: 200_000, MaxBytes: 32 << 20, Life: 24 * time.Hour,
}

// SetCompanion is like Keep, for a tab's choice. One that is off is kept, because it overrides the attribute in a token
// from before an outage.
func (ds *Store) SetCompanion(ctx context.Context, c rights.Controls, identity string, choice *meetpb.Decision) error {
	key := directory.RoundKey(c.Meeting, identity)
	if !guestFits(ds.companions, c.Meeting, key) {
		return ErrFull
	}
	choice.MadeMs = ds.Stamp(c)
	if err := ds.companions.Put(key, choice); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	ds.companions.AwaitCommit(ctx, key)
	return nil
}

// Companion returns a tab's choice in the running meeting, or nil.
func (ds *Store) Companion(c rights.Controls, identity string) *meetpb.Decision {
	choice, _ := ds.companions.Get(directory.RoundKey(c.Meeting, identity))
	if choice.GetMadeMs() <= c.FinishedMs {
		return nil
	}
	return choice
}

// Companions returns the identities of the tabs that have the mode on, including those that have left.
func (ds *Store) Companions(c rights.Controls) (identities []string) {
	round := directory.RoundKey(c.Meeting, "")
	for _, row := range ds.companions.List(round) {
		if c.InForce(row.Value) {
			identities = append(identities, strings.TrimPrefix(row.ID, round))
		}
	}
	return identities
}
