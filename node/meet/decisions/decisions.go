// Package decisions stores what the hosts have decided about running meetings, which package rights then applies. It
// needs no quorum.
package decisions

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// Admissions have their own table, so that a busy day cannot prevent a lock or a removal.
var (
	decisionKind = store.Kind{
		Name: "meeting controls", Prefix: "meet/control/", MaxEntries: 200_000, MaxBytes: 48 << 20,
		Life: 24 * time.Hour,
	}
	admissionKind = store.Kind{
		Name: "waiting room admissions", Prefix: "meet/admitted/", MaxEntries: 200_000, MaxBytes: 16 << 20,
		Life: credentials.PassLife,
	}
)

// The entries that the meetings of one directory shard, and therefore of one owner, can have in each table.
const (
	ShardLimit          = 2000
	shardAdmissionLimit = 5000
)

// guestShardLimit is like ShardLimit, for each table to which guests can add. They can take any number of identities,
// so one meeting gets only half of it.
const guestShardLimit = 5000

// guestFits reports whether such a table has a key, or space for it.
func guestFits(t *store.Table[*meetpb.Decision], m *meetpb.Meeting, key string) bool {
	_, known := t.Get(key)
	return known || t.CountUnder(m.Id+"/") < guestShardLimit/2 && t.CountUnder(directory.ShardOf(m.Id)) < guestShardLimit
}

// ErrFull means that a shard has reached one of these limits.
var ErrFull = errors.New("the owner's meetings have too many decisions")

// commitTimeout is how long a host waits for Raft. Without a quorum, the decision reaches the linked nodes in that
// time.
const commitTimeout = time.Second

// The subjects of decisions, which are part of their keys. Each decision has its own key, so that hosts on different
// nodes do not overwrite each other.
const (
	AboutLock        = "lock"
	AboutScreening   = "screening"
	AboutScreens     = "screens"
	AboutWebinar     = "webinar"
	AboutChat        = "chat" // late joiners see earlier messages
	AboutReopening   = "reopened"
	AboutPrivateChat = "private-chat"
	AboutStream      = "stream" // the live outputs continue in a closed session
	aboutChatClosed  = "chat-closed"
	aboutChatOff     = "chat-off"
	// These are followed by an attendee.
	AboutRemoval     = "removed/"
	AboutCohost      = "cohost/"
	AboutScreen      = "screen/"
	AboutFloor       = "floor/"
	AboutInterpreter = "interpreter/"
	AboutName        = "name/"
	aboutPresence    = "present/"
	// aboutFinish is followed by the SID of a room that has closed.
	aboutFinish = "finished/"
)

// Store is safe for concurrent use.
type Store struct {
	table, admissions, hands, assignments *store.Table[*meetpb.Decision]
	companions                            *store.Table[*meetpb.Decision]
	moves                                 *store.Table[*meetpb.Move]
	sessions                              *store.Table[*meetpb.Session]
	groups                                *store.Table[*meetpb.Groups]
	now                                   func() time.Time
}

// Open declares the tables.
func Open(s *store.Store, now func() time.Time) *Store {
	return &Store{
		table:       store.NewTable[*meetpb.Decision](s, decisionKind, nil),
		admissions:  store.NewTable[*meetpb.Decision](s, admissionKind, nil),
		hands:       store.NewTable[*meetpb.Decision](s, handKind, nil),
		assignments: store.NewTable[*meetpb.Decision](s, assignmentKind, nil),
		companions:  store.NewTable[*meetpb.Decision](s, companionKind, nil),
		moves:       store.NewTable[*meetpb.Move](s, moveKind, nil),
		sessions:    store.NewTable[*meetpb.Session](s, sessionKind, nil),
		groups:      store.NewTable[*meetpb.Groups](s, groupKind, nil),
		now:         now,
	}
}

func roundOf(key string) uint64 {
	_, rest, _ := strings.Cut(key, "/")
	text, _, _ := strings.Cut(rest, "/")
	round, _ := strconv.ParseUint(text, 10, 32) // written by directory.RoundKey
	return round
}

// Watch calls changed with the ID of a meeting after any node has decided about it.
func (ds *Store) Watch(changed func(id string)) { ds.table.Watch(byMeeting(changed)) }

func byMeeting(changed func(id string)) func(key string) {
	return func(key string) {
		id, _, _ := strings.Cut(key, "/")
		changed(id)
	}
}

func (ds *Store) get(m *meetpb.Meeting, subject string) *meetpb.Decision {
	d, _ := ds.table.Get(directory.RoundKey(m, subject))
	return d
}

// Controls returns the decisions about a meeting as a whole.
func (ds *Store) Controls(m *meetpb.Meeting) rights.Controls {
	c := rights.Controls{
		Meeting: m, Lock: ds.get(m, AboutLock), Screening: ds.get(m, AboutScreening),
		Reopened: ds.get(m, AboutReopening) != nil, Groups: ds.LastGroups(m.Id),
	}
	for _, finish := range ds.table.List(directory.RoundKey(m, aboutFinish)) {
		c.FinishedMs = max(c.FinishedMs, finish.Value.MadeMs)
	}
	if c.InForce(c.Screening) {
		inForce := func(row store.Row[*meetpb.Decision]) bool { return c.InForce(row.Value) }
		c.AnyoneOut = slices.ContainsFunc(ds.table.List(directory.RoundKey(m, AboutRemoval)), inForce)
	}
	about := func(subject string) *meetpb.Decision { return ds.orPreset(m, subject, c.FinishedMs) }
	c.Screen, c.Webinar, c.Chat = about(AboutScreens), about(AboutWebinar), about(AboutChat)
	c.ChatClosed, c.ChatOff, c.PrivateChat = about(aboutChatClosed), about(aboutChatOff), about(AboutPrivateChat)
	return c
}

// latest returns the last decision about a person under any alias, with the history of all of them.
func latest(t *store.Table[*meetpb.Decision], m *meetpb.Meeting, subject string, a rights.Attendee) *meetpb.Decision {
	var last *meetpb.Decision
	for _, alias := range a.Aliases() {
		d, ok := t.Get(directory.RoundKey(m, subject+string(alias)))
		if !ok {
			continue
		}
		if last.GetMadeMs() > d.MadeMs {
			last, d = d, last
		}
		d.EarlierMs = slices.Compact(slices.Sorted(slices.Values(append(d.EarlierMs, rights.History(last)...))))
		last = d
	}
	return last
}

// Admitted reports whether a host has admitted a person from the waiting room.
func (ds *Store) Admitted(c rights.Controls, a rights.Attendee) bool {
	return c.InForce(latest(ds.admissions, c.Meeting, "", a))
}

// Standing returns the decisions about a person.
func (ds *Store) Standing(m *meetpb.Meeting, a rights.Attendee) rights.Standing {
	about := func(subject string) *meetpb.Decision { return latest(ds.table, m, subject, a) }
	s := rights.Standing{
		Attendee: a, Admission: latest(ds.admissions, m, "", a), Presence: about(aboutPresence),
		Removal: about(AboutRemoval), Cohost: about(AboutCohost), Screen: about(AboutScreen), Floor: about(AboutFloor),
		Interpreter: about(AboutInterpreter),
	}
	s.Hand, _ = ds.hands.Get(directory.RoundKey(m, a.Person()))
	s.Assignment, _ = ds.assignments.Get(directory.RoundKey(m, a.Person()))
	s.Sidelined, _ = ds.assignments.Get(sidelinedKey(m, a))
	if a.Kind() == rights.Phone {
		s.Name = about(AboutName)
	}
	if a.Kind() == rights.Host {
		isCaller := func(user string) bool { return credentials.UserAttendee(m, rights.Host, user) == a }
		s.Owner = !directory.HasAccount(m) || isCaller(m.Owner)
		s.FormerHost = !s.Owner && !slices.ContainsFunc(m.Organisers, isCaller)
	}
	return s
}

// Removed returns the standing of each person whom a host has removed or sent to the waiting room.
func (ds *Store) Removed(c rights.Controls) (out []rights.Standing) {
	prefix := directory.RoundKey(c.Meeting, AboutRemoval)
	for _, row := range ds.table.List(prefix) {
		if !c.InForce(row.Value) {
			continue
		}
		s := ds.Standing(c.Meeting, rights.Attendee(strings.TrimPrefix(row.ID, prefix)))
		if s.Removal.GetMadeMs() == row.Value.MadeMs { // not superseded under an alias
			out = append(out, s)
		}
	}
	return out
}

// Cohosts returns the co-hosts, including those who are absent.
func (ds *Store) Cohosts(c rights.Controls) (cohosts []rights.Attendee) {
	prefix := directory.RoundKey(c.Meeting, AboutCohost)
	for _, row := range ds.table.List(prefix) {
		if a := rights.Attendee(strings.TrimPrefix(row.ID, prefix)); c.Role(ds.Standing(c.Meeting, a)) == rights.Cohost {
			cohosts = append(cohosts, a)
		}
	}
	return cohosts
}

// Closings returns the decisions that make, or have made, a closed session.
func (ds *Store) Closings(c rights.Controls) []rights.Closing {
	prefix, removals := directory.RoundKey(c.Meeting, AboutRemoval), make(map[rights.Attendee]*meetpb.Decision)
	for _, row := range ds.table.List(prefix) {
		removals[rights.Attendee(strings.TrimPrefix(row.ID, prefix))] = row.Value
	}
	return c.Closings(removals)
}

// StreamConsent returns the last decision AboutStream, or nil.
func (ds *Store) StreamConsent(m *meetpb.Meeting) *meetpb.Decision { return ds.get(m, AboutStream) }

// Stamp returns the current time, or else a time after the decisions in c, which another node's clock may have dated.
func (ds *Store) Stamp(c rights.Controls) int64 {
	lastMs := max(c.FinishedMs, c.Screening.GetMadeMs(), c.Screen.GetMadeMs(), c.Webinar.GetMadeMs())
	return max(ds.now().UnixMilli(), lastMs+1)
}

// Put dates a decision and stores it, without waiting for Raft.
func (ds *Store) Put(c rights.Controls, subject string, d *meetpb.Decision) error {
	m := c.Meeting
	old := ds.get(m, subject)
	if old == nil && len(ds.table.List(directory.ShardOf(m.Id))) >= ShardLimit {
		return ErrFull
	}
	keepsOut := subject == AboutLock || strings.HasPrefix(subject, AboutRemoval)
	if keepsOut {
		d.EarlierMs = rights.History(old)
		d.WasWaiting = old.GetOn() && (old.Waiting || old.WasWaiting)
	}
	d.Lasting = d.On && (keepsOut || subject == AboutScreening)
	d.MadeMs = max(ds.Stamp(c), old.GetMadeMs()+1)
	return ds.table.Put(directory.RoundKey(m, subject), d)
}

// NotePresence exempts an attendee from the current restrictions, as if they were on the lists of those present.
func (ds *Store) NotePresence(c rights.Controls, a rights.Attendee) error {
	d := &meetpb.Decision{On: true, MadeMs: max(c.Lock.GetMadeMs(), c.Screening.GetMadeMs())}
	return ds.table.Put(directory.RoundKey(c.Meeting, aboutPresence+string(a)), d)
}

// Keep is like Put, but waits up to commitTimeout for Raft, so that the decision survives this node.
func (ds *Store) Keep(ctx context.Context, c rights.Controls, subject string, d *meetpb.Decision) error {
	if err := ds.Put(c, subject, d); err != nil {
		return err
	}
	ds.awaitCommit(ctx, directory.RoundKey(c.Meeting, subject))
	return nil
}

// Repeat is like Keep, for an unchanged decision. It overrides any opposite one that this node has not received yet.
func (ds *Store) Repeat(ctx context.Context, m *meetpb.Meeting, subject string, d *meetpb.Decision) error {
	if err := ds.table.Put(directory.RoundKey(m, subject), d); err != nil {
		return err
	}
	ds.awaitCommit(ctx, directory.RoundKey(m, subject))
	return nil
}

func (ds *Store) awaitCommit(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	ds.table.AwaitCommit(ctx, key)
}

// Admit lets attendees pass the waiting room.
func (ds *Store) Admit(ctx context.Context, c rights.Controls, attendees ...rights.Attendee) error {
	if len(ds.admissions.List(directory.ShardOf(c.Meeting.Id)))+len(attendees) > shardAdmissionLimit {
		return ErrFull
	}
	for _, a := range attendees {
		if ds.Admitted(c, a) {
			continue
		}
		d := &meetpb.Decision{On: true, MadeMs: ds.Stamp(c)}
		if err := ds.admissions.Put(directory.RoundKey(c.Meeting, a), d); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for _, a := range attendees {
		ds.admissions.AwaitCommit(ctx, directory.RoundKey(c.Meeting, a))
	}
	return nil
}

// Readmit undoes a removal. The person passes a lock, but is no longer a co-host.
func (ds *Store) Readmit(ctx context.Context, c rights.Controls, a rights.Attendee) error {
	if err := cmp.Or(ds.Put(c, AboutCohost+string(a), new(meetpb.Decision)), ds.NotePresence(c, a)); err != nil {
		return err
	}
	for _, alias := range a.Aliases() {
		if subject := AboutRemoval + string(alias); c.InForce(ds.get(c.Meeting, subject)) {
			if err := ds.Keep(ctx, c, subject, new(meetpb.Decision)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Finish makes a meeting's decisions lapse when its room closes, so that the next meeting on the same link starts
// afresh. leftovers is true if something else must lapse, such as chat that an unreachable node has kept. Restrictions
// stay, because a room also closes when its hosts lose their connection.
func (ds *Store) Finish(m *meetpb.Meeting, sid string, leftovers bool) error {
	c, round := ds.Controls(m), directory.RoundKey(m, "")
	current := func(row store.Row[*meetpb.Decision]) bool { return row.Value.MadeMs > c.FinishedMs }
	rows := slices.Concat(
		ds.table.List(round), ds.admissions.List(round), ds.hands.List(round), ds.companions.List(round))
	leftovers = leftovers || len(ds.Sessions(c)) > 0
	if leftovers || c.Groups.GetOpenedMs() > c.FinishedMs || slices.ContainsFunc(rows, current) {
		return ds.Put(c, aboutFinish+sid, &meetpb.Decision{On: true})
	}
	return nil
}

// Release deletes a meeting's admissions that have lapsed, and the decisions of its past rounds. Those of the current
// round expire, because Resume may need them. m is nil if the meeting was deleted.
func (ds *Store) Release(id string, m *meetpb.Meeting) {
	round, finishedMs := uint64(math.MaxUint64), int64(0)
	if m != nil {
		round, finishedMs = uint64(m.Round), ds.Controls(m).FinishedMs
	}
	for _, row := range ds.admissions.List(id + "/") {
		if admittedIn := roundOf(row.ID); admittedIn < round || admittedIn == round && row.Value.MadeMs <= finishedMs {
			ds.admissions.Delete(row.ID)
		}
	}
	for _, row := range ds.table.List(id + "/") {
		if roundOf(row.ID) < round {
			ds.table.Delete(row.ID)
		}
	}
}

// Resume undoes Finish for a room that has been occupied since the given time. The leader also closes a room whose
// participants are all behind a partition.
func (ds *Store) Resume(m *meetpb.Meeting, occupiedSinceMs int64) {
	for _, finish := range ds.table.List(directory.RoundKey(m, aboutFinish)) {
		if finish.Value.MadeMs > occupiedSinceMs {
			ds.table.Delete(finish.ID)
		}
	}
}
