package meet

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"sync"
	"time"

	"maille/node/meet/admission"
	"maille/node/meet/directory"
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
		attempts: leaky.Keyed{Rate: knockRate, Burst: knockBurst, MaxKeys: limiterSize},
	}
}

// queue is the waiting room of one meeting.
type queue struct {
	*waitingRooms
	meeting  *meetpb.Meeting
	admitted func(admission.Attendee) bool
	now      time.Time
}

func (s *Service) queue(c admission.Controls) queue {
	return queue{s.waiting, c.Meeting, func(a admission.Attendee) bool { return c.InForce(s.decisions.admission(c.Meeting, a)) }, s.now()}
}

// knock takes or keeps a place, and reports whether the attendee has one.
func (q queue) knock(a admission.Attendee, name, source string, sinceMs int64, external bool) bool {
	key := roundKey(q.meeting, a)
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
func (q queue) hasPlace(newcomer admission.Attendee, source []byte) bool {
	taken, bySource := 0, 0
	for _, row := range q.knocks.List(roundKey(q.meeting, "")) {
		a := admission.Attendee(path.Base(row.ID))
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
	return admission.HasPlace(newcomer.Kind(), taken, bySource) && len(q.knocks.List(directory.ShardOf(q.meeting.Id))) < shardKnockLimit
}

func (q queue) leave(a admission.Attendee) {
	if k, ok := q.knocks.Get(roundKey(q.meeting, a)); ok && !k.Left && !q.admitted(a) {
		k.Left = true
		_ = q.knocks.Share(roundKey(q.meeting, a), k) // otherwise the knock expires
	}
}

func (q queue) refuse(a admission.Attendee) error {
	if _, ok := q.knocks.Get(roundKey(q.meeting, a)); !ok || q.refused(a) {
		return nil
	}
	return q.refusals.Share(roundKey(q.meeting, a), new(meetpb.Knock))
}

func (q queue) refused(a admission.Attendee) bool {
	_, ok := q.refusals.Get(roundKey(q.meeting, a))
	return ok
}

// waitingView is an entry of the list that hosts see.
type waitingView struct {
	ID       admission.Attendee `json:"id"`
	Name     string             `json:"name"`
	Role     admission.Role     `json:"role"`
	Since    time.Time          `json:"since"`
	External bool               `json:"external,omitempty"`
}

// list returns those who wait for an answer, in order of arrival.
func (q queue) list() []waitingView {
	out := []waitingView{}
	for _, row := range q.knocks.List(roundKey(q.meeting, "")) {
		a, k := admission.Attendee(path.Base(row.ID)), row.Value
		gone := k.Left || a.Kind() == admission.Phone && q.now.Sub(time.UnixMilli(k.RenewedMs)) > hangUpTimeout
		if !gone && !q.admitted(a) && !q.refused(a) {
			out = append(out, waitingView{a, k.Name, admission.Standing{Attendee: a, FormerHost: a.Kind() == admission.Host}.Kind(), time.UnixMilli(k.SinceMs).UTC(), k.External})
		}
	}
	slices.SortFunc(out, func(a, b waitingView) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.ID, b.ID)) })
	return out
}
