package meet

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// Admissions have their own table, so that a busy day cannot prevent a lock or a removal.
var (
	decisionKind  = store.Kind{Name: "meeting controls", Prefix: "meet/control/", MaxEntries: 200_000, MaxBytes: 48 << 20, Life: 24 * time.Hour}
	admissionKind = store.Kind{Name: "waiting room admissions", Prefix: "meet/admitted/", MaxEntries: 200_000, MaxBytes: 16 << 20, Life: passLife}
)

// The entries that the meetings of one directory shard, and therefore of one owner, can have in each table.
const (
	shardDecisionLimit  = 2000
	shardAdmissionLimit = 5000
)

// commitTimeout is how long a host waits for Raft. Without a quorum, the decision reaches the linked nodes in that time.
const commitTimeout = time.Second

// The subjects of decisions, which are part of their keys. Each decision has its own key, so that hosts on different
// nodes do not overwrite each other.
const (
	aboutLock      = "lock"
	aboutScreening = "screening"
	aboutScreens   = "screens"
	aboutWebinar   = "webinar"
	aboutChat      = "chat" // late joiners see earlier messages
	aboutReopening = "reopened"
	// These are followed by an attendee.
	aboutRemoval  = "removed/"
	aboutCohost   = "cohost/"
	aboutScreen   = "screen/"
	aboutFloor    = "floor/"
	aboutPresence = "present/"
	// aboutFinish is followed by the SID of a room that has closed.
	aboutFinish = "finished/"
)

// decisions stores what the hosts have decided about running meetings. It needs no quorum.
type decisions struct {
	table, admissions *store.Table[*meetpb.Decision]
	now               func() time.Time
}

func openDecisions(s *store.Store, now func() time.Time) *decisions {
	return &decisions{store.NewTable[*meetpb.Decision](s, decisionKind, nil), store.NewTable[*meetpb.Decision](s, admissionKind, nil), now}
}

// roundKey returns the key of an entry that belongs to a meeting's current round.
func roundKey[Subject ~string](m *meetpb.Meeting, subject Subject) string {
	return fmt.Sprintf("%s/%d/%s", m.Id, m.Round, subject)
}

func roundOf(key string) uint64 {
	_, rest, _ := strings.Cut(key, "/")
	text, _, _ := strings.Cut(rest, "/")
	round, _ := strconv.ParseUint(text, 10, 32) // written by roundKey
	return round
}

func (ds *decisions) watch(changed func(id string)) {
	ds.table.Watch(func(key string) {
		id, _, _ := strings.Cut(key, "/")
		changed(id)
	})
}

func (ds *decisions) get(m *meetpb.Meeting, subject string) *meetpb.Decision {
	d, _ := ds.table.Get(roundKey(m, subject))
	return d
}

func (ds *decisions) controls(m *meetpb.Meeting) admission.Controls {
	c := admission.Controls{
		Meeting: m, Lock: ds.get(m, aboutLock), Screening: ds.get(m, aboutScreening), Screen: ds.get(m, aboutScreens),
		Webinar: ds.get(m, aboutWebinar), Reopened: ds.get(m, aboutReopening) != nil,
	}
	for _, finish := range ds.table.List(roundKey(m, aboutFinish)) {
		c.FinishedMs = max(c.FinishedMs, finish.Value.MadeMs)
	}
	return c
}

func (ds *decisions) admission(m *meetpb.Meeting, a admission.Attendee) *meetpb.Decision {
	d, _ := ds.admissions.Get(roundKey(m, a))
	return d
}

func (ds *decisions) standing(m *meetpb.Meeting, a admission.Attendee) admission.Standing {
	return admission.Standing{
		Attendee: a, FormerHost: isFormerHost(m, a), Admission: ds.admission(m, a), Presence: ds.get(m, aboutPresence+string(a)),
		Removal: ds.get(m, aboutRemoval+string(a)), Cohost: ds.get(m, aboutCohost+string(a)), Screen: ds.get(m, aboutScreen+string(a)),
		Floor: ds.get(m, aboutFloor+string(a)),
	}
}

// stamp returns the current time, or else a time after the decisions in c, which another node's clock may have dated.
func (ds *decisions) stamp(c admission.Controls) int64 {
	return max(ds.now().UnixMilli(), c.FinishedMs+1, c.Screening.GetMadeMs()+1, c.Screen.GetMadeMs()+1, c.Webinar.GetMadeMs()+1)
}

func (ds *decisions) put(c admission.Controls, subject string, on bool, present ...string) error {
	m := c.Meeting
	if ds.get(m, subject) == nil && len(ds.table.List(directory.ShardOf(m.Id))) >= shardDecisionLimit {
		return errStorageFull
	}
	return ds.table.Put(roundKey(m, subject), &meetpb.Decision{On: on, Present: present, MadeMs: ds.stamp(c)})
}

// notePresence exempts an attendee from the current restrictions, as if they were on the lists of those present.
func (ds *decisions) notePresence(c admission.Controls, a admission.Attendee) error {
	return ds.table.Put(roundKey(c.Meeting, aboutPresence+string(a)), &meetpb.Decision{On: true, MadeMs: max(c.Lock.GetMadeMs(), c.Screening.GetMadeMs())})
}

// keep is like put, but returns only when the decision would survive this node.
func (ds *decisions) keep(ctx context.Context, c admission.Controls, subject string, on bool, present ...string) error {
	if err := ds.put(c, subject, on, present...); err != nil {
		return err
	}
	ds.awaitCommit(ctx, roundKey(c.Meeting, subject))
	return nil
}

// repeat is like keep, for an unchanged decision. It overrides any opposite one that this node has not received yet.
func (ds *decisions) repeat(ctx context.Context, m *meetpb.Meeting, subject string, d *meetpb.Decision) error {
	if err := ds.table.Put(roundKey(m, subject), d); err != nil {
		return err
	}
	ds.awaitCommit(ctx, roundKey(m, subject))
	return nil
}

func (ds *decisions) awaitCommit(ctx context.Context, key string) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	ds.table.AwaitCommit(ctx, key)
}

func (ds *decisions) admit(ctx context.Context, c admission.Controls, attendees []admission.Attendee) error {
	if len(ds.admissions.List(directory.ShardOf(c.Meeting.Id)))+len(attendees) > shardAdmissionLimit {
		return errStorageFull
	}
	for _, a := range attendees {
		if c.InForce(ds.admission(c.Meeting, a)) {
			continue
		}
		if err := ds.admissions.Put(roundKey(c.Meeting, a), &meetpb.Decision{On: true, MadeMs: ds.stamp(c)}); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for _, a := range attendees {
		ds.admissions.AwaitCommit(ctx, roundKey(c.Meeting, a))
	}
	return nil
}

// finish makes a meeting's decisions lapse when its room closes, so that the next meeting on the same link starts afresh.
// That includes chat which an unreachable node has kept.
func (ds *decisions) finish(m *meetpb.Meeting, sid string, hadChat bool) error {
	c := ds.controls(m)
	if hadChat {
		return ds.put(c, aboutFinish+sid, true)
	}
	for _, row := range append(ds.table.List(roundKey(m, "")), ds.admissions.List(roundKey(m, ""))...) {
		if row.Value.MadeMs > c.FinishedMs {
			return ds.put(c, aboutFinish+sid, true)
		}
	}
	return nil
}

// release deletes a meeting's admissions that have lapsed, and the decisions of its past rounds. Those of the current round
// expire, because resume may need them. m is nil if the meeting was deleted.
func (ds *decisions) release(id string, m *meetpb.Meeting) {
	round, finishedMs := uint64(math.MaxUint64), int64(0)
	if m != nil {
		round, finishedMs = uint64(m.Round), ds.controls(m).FinishedMs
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

// resume undoes finish for a room that has been occupied since the given time. The leader also closes a room whose
// participants are all behind a partition.
func (ds *decisions) resume(m *meetpb.Meeting, occupiedSinceMs int64) {
	for _, finish := range ds.table.List(roundKey(m, aboutFinish)) {
		if finish.Value.MadeMs > occupiedSinceMs {
			ds.table.Delete(finish.ID)
		}
	}
}
