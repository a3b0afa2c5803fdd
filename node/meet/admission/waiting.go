package admission

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"sync"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/store"
	meetpb "maille/proto/meet"
	"maille/relay/leaky"
)

// Both tables are shared: every node has them in memory, and none writes them to Raft.
var (
	// A knock outlasts the minute for which browsers delay the timers of a hidden tab.
	knockKind = store.Kind{Name: "waiting guests", Prefix: "meet/waiting/", MaxEntries: 100_000, MaxBytes: 32 << 20, Life: 90 * time.Second, Relay: true}
	// A guest who was refused by mistake can ask again while the meeting is still running.
	refusalKind = store.Kind{Name: "refused guests", Prefix: "meet/refused/", MaxEntries: 20_000, MaxBytes: 2 << 20, Life: 5 * time.Minute, Relay: true}
)

const (
	// renewInterval is how often the polls of a waiting guest cause a message to the other nodes.
	renewInterval = 15 * time.Second
	// hangUpTimeout is when a phone caller whose knock is no longer renewed counts as gone.
	hangUpTimeout = renewInterval + 5*time.Second
	// shardKnockLimit limits the knocks, answered or not, on the meetings of one directory shard and so of one owner.
	shardKnockLimit = 1500
	// One source can ask for a place in a waiting room knockRate times a second. Each attempt reads the whole queue.
	knockRate  = 5
	knockBurst = 300
)

// waitingRooms holds the requests to enter.
type waitingRooms struct {
	knocks, refusals *store.Table[*meetpb.Knock]
	attempts         leaky.Keyed
	mu               sync.Mutex // makes counting the places and taking one atomic on this node
}

func openWaitingRooms(s *store.Store) *waitingRooms {
	return &waitingRooms{
		knocks: store.NewTable[*meetpb.Knock](s, knockKind, nil), refusals: store.NewTable[*meetpb.Knock](s, refusalKind, nil),
		attempts: leaky.Keyed{Rate: knockRate, Burst: knockBurst, MaxKeys: webapi.LimiterSize},
	}
}

// queue is the waiting room of one meeting.
type queue struct {
	*waitingRooms
	meeting  *meetpb.Meeting
	admitted func(rights.Attendee) bool
	now      time.Time
}

func (s *Service) queue(c rights.Controls) queue {
	admitted := func(a rights.Attendee) bool { return s.api.Decisions.Admitted(c, a) }
	return queue{s.waiting, c.Meeting, admitted, s.api.Now()}
}

// knock takes or keeps a place, and reports whether the attendee has one.
func (q queue) knock(a rights.Attendee, name, source string, sinceMs int64, external bool) bool {
	key := directory.RoundKey(q.meeting, a)
	k, known := q.knocks.Get(key)
	switch {
	case known && !k.Left && k.Name == name:
		if q.now.Sub(time.UnixMilli(k.RenewedMs)) < renewInterval {
			return true
		}
	case !q.attempts.Take(q.meeting.Id+source, q.now):
		return false
	case !known:
		k = &meetpb.Knock{Source: []byte(directory.Derive(q.meeting, "source", source)), SinceMs: sinceMs, External: external}
		q.mu.Lock()
		defer q.mu.Unlock()
		if !q.hasPlace(a, k.Source) {
			return false
		}
	}
	k.Name, k.Left, k.RenewedMs = name, false, q.now.UnixMilli()
	return q.knocks.Share(key, k) == nil
}

// hasPlace counts those who have left, or else leaving and returning would fill the table. A refusal frees a place, but
// not for the same source.
func (q queue) hasPlace(newcomer rights.Attendee, source []byte) bool {
	taken, bySource := 0, 0
	for _, row := range q.knocks.List(directory.RoundKey(q.meeting, "")) {
		a := rights.Attendee(path.Base(row.ID))
		if q.admitted(a) {
			continue
		}
		if !q.refused(a) {
			taken++
		}
		if bytes.Equal(row.Value.Source, source) {
			bySource++
		}
	}
	return hasPlace(newcomer.Kind(), taken, bySource) &&
		len(q.knocks.List(directory.ShardOf(q.meeting.Id))) < shardKnockLimit
}

func (q queue) leave(a rights.Attendee) {
	if k, ok := q.knocks.Get(directory.RoundKey(q.meeting, a)); ok && !k.Left && !q.admitted(a) {
		k.Left = true
		_ = q.knocks.Share(directory.RoundKey(q.meeting, a), k) // otherwise the knock expires
	}
}

func (q queue) refuse(a rights.Attendee) error {
	if _, ok := q.knocks.Get(directory.RoundKey(q.meeting, a)); !ok || q.refused(a) {
		return nil
	}
	return q.refusals.Share(directory.RoundKey(q.meeting, a), new(meetpb.Knock))
}

func (q queue) refused(a rights.Attendee) bool {
	_, ok := q.refusals.Get(directory.RoundKey(q.meeting, a))
	return ok
}

// list returns those who wait for an answer, in order of arrival.
func (q queue) list() (out []Visitor) {
	for _, row := range q.knocks.List(directory.RoundKey(q.meeting, "")) {
		a, k := rights.Attendee(path.Base(row.ID)), row.Value
		gone := k.Left || a.Kind() == rights.Phone && q.now.Sub(time.UnixMilli(k.RenewedMs)) > hangUpTimeout
		if !gone && !q.admitted(a) && !q.refused(a) {
			out = append(out, Visitor{
				ID: a, Name: k.Name, Role: rights.Standing{Attendee: a, FormerHost: a.Kind() == rights.Host}.Kind(),
				Since: time.UnixMilli(k.SinceMs).UTC(), External: k.External,
			})
		}
	}
	slices.SortFunc(out, func(a, b Visitor) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID)) })
	return out
}
