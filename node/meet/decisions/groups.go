package decisions

import (
	"context"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// Assignments have their own table, because participants can cause them.
var (
	// groupKind has the groups that each meeting opened last, by its ID.
	groupKind = store.Kind{
		Name: "breakout groups", Prefix: "meet/groups/", MaxEntries: 50_000, MaxBytes: 64 << 20, Life: 24 * time.Hour,
	}
	assignmentKind = store.Kind{
		Name: "group assignments", Prefix: "meet/assigned/", MaxEntries: 200_000, MaxBytes: 32 << 20,
		Life: 24 * time.Hour,
	}
	// moveKind joins the sessions before and after a move, because a lock spares those whose session spans it. Its Life
	// covers a failover.
	moveKind = store.Kind{
		Name: "moves between groups", Prefix: "meet/moving/", MaxEntries: 200_000, MaxBytes: 32 << 20,
		Life: 2 * time.Minute,
	}
)

// WatchGroups is like Watch, for groups and assignments.
func (ds *Store) WatchGroups(changed func(id string)) {
	ds.groups.Watch(byMeeting(changed))
	ds.assignments.Watch(byMeeting(changed))
}

// LastGroups returns the groups that a meeting opened last, or nil. They may be closed.
func (ds *Store) LastGroups(id string) *meetpb.Groups {
	g, _ := ds.groups.Get(id)
	return g
}

// OpenGroups dates new groups, starts their timer, and stores them like KeepGroups.
func (ds *Store) OpenGroups(ctx context.Context, c rights.Controls, g *meetpb.Groups) error {
	g.Round, g.OpenedMs = c.Meeting.Round, max(ds.Stamp(c), c.Groups.GetOpenedMs()+1)
	if g.Minutes != 0 {
		g.EndsMs = g.OpenedMs + int64(g.Minutes)*time.Minute.Milliseconds()
	}
	return ds.KeepGroups(ctx, c.Meeting, g)
}

// KeepGroups is like Keep, for a meeting's groups.
func (ds *Store) KeepGroups(ctx context.Context, m *meetpb.Meeting, g *meetpb.Groups) error {
	if err := ds.groups.Put(m.Id, g); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	ds.groups.AwaitCommit(ctx, m.Id)
	return nil
}

// Assign is like Keep, for a person's rights.Standing.Assignment.
func (ds *Store) Assign(ctx context.Context, c rights.Controls, a rights.Attendee, d *meetpb.Decision) error {
	key := directory.RoundKey(c.Meeting, a.Person())
	old, _ := ds.assignments.Get(key)
	if !guestFits(ds.assignments, c.Meeting, key) {
		return ErrFull
	}
	d.MadeMs = max(ds.Stamp(c), c.Groups.GetOpenedMs()+1, old.GetMadeMs()+1)
	if err := ds.assignments.Put(key, d); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	ds.assignments.AwaitCommit(ctx, key)
	return nil
}

// NoteMove records that an attendee, present since a Unix time in milliseconds, is on the way to a group. If the table
// is full, a lock may shut them out.
func (ds *Store) NoteMove(m *meetpb.Meeting, a rights.Attendee, group string, sinceMs int64) {
	sinceMs = min(sinceMs, ds.now().UnixMilli()) // a join is dated by its node's clock, which may be ahead
	_ = ds.moves.Put(directory.RoundKey(m, string(a)), &meetpb.Move{Group: group, SinceMs: sinceMs})
}

// NoteArrival ends a move, if the group is its destination.
func (ds *Store) NoteArrival(m *meetpb.Meeting, a rights.Attendee, group string) {
	if move := ds.RecentMove(m, a); move != nil && move.ArrivedMs == 0 && move.Group == group {
		move.ArrivedMs = ds.now().UnixMilli()
		_ = ds.moves.Put(directory.RoundKey(m, string(a)), move) // see NoteMove
	}
}

// RecentMove returns an attendee's latest move, or nil.
func (ds *Store) RecentMove(m *meetpb.Meeting, a rights.Attendee) *meetpb.Move {
	move, _ := ds.moves.Get(directory.RoundKey(m, string(a)))
	return move
}

func sidelinedKey(m *meetpb.Meeting, a rights.Attendee) string {
	return directory.RoundKey(m, a.Person()+"/sidelined")
}

// NoteSidelined brings s.Sidelined up to date, even if it cannot be stored.
func (ds *Store) NoteSidelined(c rights.Controls, s *rights.Standing) {
	record, changed := c.SidelinedRecord(*s, ds.now())
	if s.Sidelined = record; changed {
		_ = ds.assignments.Put(sidelinedKey(c.Meeting, s.Attendee), record) // maille status reports a full quota
	}
}
