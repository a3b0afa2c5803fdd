package delivery

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	roompb "maille/proto/room"
)

var start = time.Unix(1e9, 0)

func everybody(string) bool { return true }

func accept(l *Log, sid string, sequence uint32, size int, now time.Time) *roompb.Data {
	d := &roompb.Data{SenderSid: sid, Sequence: sequence, Packet: make([]byte, size)}
	l.Number(d, now)
	l.Add(d, now)
	return d
}

func sequences(entries []*Entry) (out []uint32) {
	for _, e := range entries {
		out = append(out, e.Sequence)
	}
	return out
}

func released(l *Log) []*Entry {
	return slices.DeleteFunc(slices.Clone(l.entries), func(e *Entry) bool { return e.superseded })
}

// repair lets one node fetch from another. Each has its own clock.
func repair(from *Log, fromNow time.Time, to *Log, toNow time.Time) (released []*Entry) {
	name := strconv.FormatUint(from.self, 10)
	for _, m := range from.State(fromNow) {
		to.Merge(name, proto.CloneOf(m), toNow)
	}
	for _, m := range to.Fetches(toNow, func(node string) bool { return node == name }) {
		for _, d := range from.Supply(m.Fetch.Numbers, fromNow) {
			released = append(released, to.Add(d, toNow)...)
		}
	}
	return released
}

// A sender moves between nodes and resends what each one lacks, while the packets between the nodes are lost, repeated
// and reordered. After a repair, every node has released every packet once and in order.
func TestLogsConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		logs := []*Log{NewLog(1), NewLog(2), NewLog(3), NewLog(4)}
		node, owner, now := rapid.SampledFrom(logs), logs[0], start
		var inTransit []*roompb.Data
		var want []uint32
		for range rapid.IntRange(10, 60).Draw(t, "steps") {
			switch step := rapid.IntRange(0, 5).Draw(t, "step"); {
			case step == 0:
				owner = node.Draw(t, "owner")
			case step == 1 || len(inTransit) == 0:
				want = append(want, uint32(len(want)+1))
			default:
				node.Draw(t, "receiver").Add(rapid.SampledFrom(inTransit).Draw(t, "packet"), now)
			}
			for _, n := range want[owner.Session("ann", now).Sequence():] {
				inTransit = append(inTransit, accept(owner, "ann", n, 1, now))
			}
		}
		for _, to := range logs { // the earlier owners have failed
			if to != owner {
				repair(owner, now.Add(time.Second), to, now.Add(time.Second))
			}
			if got := sequences(released(to)); !slices.Equal(got, want) {
				t.Fatalf("node %d released %v, want %v", to.self, got, want)
			}
		}
	})
}

// The replay on a node that opens the room for a takeover does not depend on how its clock compares with the owner's.
func TestReplay(t *testing.T) {
	for _, tt := range []struct {
		name         string
		acknowledged bool
		last         map[string]uint32
		away         time.Duration
		want         []uint32
	}{
		{name: "everything since the join", want: []uint32{3, 4, 5}},
		{name: "after the acknowledged packets", acknowledged: true, want: []uint32{4, 5}},
		{name: "after the client's receipt", last: map[string]uint32{"ann": 4}, want: []uint32{5}},
		{name: "a false receipt reveals nothing", last: map[string]uint32{"ann": 0}, want: []uint32{3, 4, 5}},
		{name: "the client may have forgotten the sender", away: 31 * time.Second},
	} {
		for _, skew := range []time.Duration{-time.Hour, time.Hour} {
			old, now := NewLog(1), start.Add(time.Second)
			accept(old, "ann", 1, 1, start)
			bob := old.Join("bob", now)
			old.Add(&roompb.Data{Origin: 9, Number: 1, SenderSid: "ann", Sequence: 2, AgeMs: 500}, now) // delayed by a partition
			accept(old, "ann", 3, 1, now)
			if tt.acknowledged {
				bob.Acknowledge(old.Position())
			}
			accept(old, "ann", 4, 1, now)
			accept(old, "ann", 5, 1, now)

			now = now.Add(tt.away)
			next, there := NewLog(2), now.Add(skew)
			got := slices.DeleteFunc(repair(old, now, next, there), func(e *Entry) bool {
				return !isReplayed(next.Session("bob", there), e, Receipts{tt.last, there})
			})
			if !slices.Equal(sequences(got), tt.want) {
				t.Errorf("%s, skew %v: %v, want %v", tt.name, skew, sequences(got), tt.want)
			}
		}
	}
}

// A client resends its last packet however old it is, so its sequence number must outlive the packet.
func TestSequenceOutlivesPackets(t *testing.T) {
	old, next, now := NewLog(1), NewLog(2), start.Add(time.Hour)
	old.Join("ann", start)
	accept(old, "ann", 7, 1, start)
	old.Tick(now, everybody)
	repair(old, now, next, now)
	if s := next.Session("ann", now); s.Sequence() != 7 || !s.Tracked() {
		t.Errorf("sequence %d, tracked %t", s.Sequence(), s.Tracked())
	}
	if len(next.Add(accept(old, "ann", 8, 1, now), now)) != 1 {
		t.Error("a packet waits for an expired one")
	}
}

func TestExpectedSessionGetsLaterPackets(t *testing.T) {
	first, next, now := NewLog(1), NewLog(2), start.Add(time.Second)
	accept(next, "ann", 1, 1, start)
	first.Expect("bob", now)
	for _, m := range first.Changes(now) {
		next.Merge("first", m, now)
	}
	accept(next, "ann", 2, 1, now)
	now = now.Add(time.Second)
	for _, e := range released(next) {
		if needs := isReplayed(next.Session("bob", now), e, Receipts{At: now}); needs != (e.Sequence == 2) {
			t.Errorf("packet %d: needed is %t", e.Sequence, needs)
		}
	}
}

func TestGapIsSkipped(t *testing.T) {
	from, to := NewLog(1), NewLog(2)
	to.Add(accept(from, "ann", 1, 1, start), start)
	late := accept(from, "ann", 2, 1, start)
	if len(to.Add(accept(from, "ann", 3, 1, start), start)) > 0 {
		t.Error("a packet overtook its predecessor")
	}
	now := start.Add(gapTimeout)
	if got := sequences(append(to.Tick(now, everybody), to.Add(late, now)...)); !slices.Equal(got, []uint32{3}) || to.Skipped.Load() != 1 {
		t.Errorf("released %v, skipped %d", got, to.Skipped.Load())
	}
}

func TestLogIsBounded(t *testing.T) {
	l, nobody := NewLog(1), func(string) bool { return false }
	for i := range 2 * maxAbsentSessions {
		l.Add(&roompb.Data{Origin: 2, Number: uint64(2*i + 2), SenderSid: strconv.Itoa(i), Packet: make([]byte, 1000)}, start)
	}
	l.Tick(start, nobody)
	if waiting := l.origins[2].waitingBytes; max(l.bytes, waiting) > logBytes || len(l.sessions) > maxAbsentSessions {
		t.Errorf("%d bytes retained, %d waiting, %d sessions", l.bytes, waiting, len(l.sessions))
	}
	for i := range time.Duration(4) {
		l.Tick(start.Add(i*time.Hour), nobody)
	}
	if l.bytes+len(l.origins)+len(l.sessions) > 0 {
		t.Errorf("%d bytes, %d origins and %d sessions are left", l.bytes, len(l.origins), len(l.sessions))
	}
}

func TestReorder(t *testing.T) {
	var r Reorder
	last, now := uint32(4), start
	push := func(why string, after time.Duration, sequence, want uint32) {
		now = now.Add(after)
		r.Push(&roompb.Data{Sequence: sequence}, now)
		for d := r.Pop(last, now); d != nil; d = r.Pop(last, now) {
			if last = d.Sequence; last == 6 && d.AgeMs != 12_000 {
				t.Errorf("a packet that waited for 12 s is %d ms old", d.AgeMs)
			}
		}
		if last != want {
			t.Errorf("%s: published up to %d, want %d", why, last, want)
		}
	}
	r.Suspect(now)
	push("between two attempts", 0, 6, 4)
	r.Interrupted()
	push("without a socket", 10*time.Second, 7, 4)
	r.Resumed(now, ResendAfterPause)
	push("the resend", 2*time.Second, 5, 7)
	r.Resumed(now, ResendAfterPause)
	push("a resend with a gap", 2*time.Second, 9, 7)
	push("the gap is final", ResendAfterPause.grace, 10, 10)
	r.Suspect(now)
	push("an unexplained gap", 0, 12, 10)
	push("no resume follows", reorderTimeout, 13, 13)
	r.Resumed(now, ResendAfterPause)
	r.AwaitResume(now.Add(2 * time.Second))
	push("when the resend is due, but the socket is in doubt", 2*time.Second, 15, 13)
	push("the gap stays open", ResendAfterPause.grace, 16, 13)
	r.Resumed(now, ResendAfterRestart)
	push("a retransmission ahead of an early resend", 0, 17, 13)
	push("the early resend", 600*time.Millisecond, 14, 17)
	push("its gap is final before a late resend would start", 400*time.Millisecond, 19, 19)
}

func TestOnlyATimelyPacketIsAResend(t *testing.T) {
	for _, tt := range []struct {
		timing ResendTiming
		delay  time.Duration
		want   bool
	}{
		{ResendAfterPause, time.Second, false},
		{ResendAfterPause, 2100 * time.Millisecond, true},
		{ResendAfterPause, 3 * time.Second, false},
		{ResendAfterRestart, 200 * time.Millisecond, true},
		{ResendAfterRestart, time.Second, true},
		{ResendAfterRestart, 2100 * time.Millisecond, false},
	} {
		var r Reorder
		r.Resumed(start, tt.timing)
		if r.ResendDue(start.Add(tt.delay)) != tt.want {
			t.Errorf("%v, %v after the resume: a resend is due: %t", tt.timing, tt.delay, !tt.want)
		}
		r.Push(&roompb.Data{Sequence: 9}, start.Add(tt.delay))
		if r.Resent() != tt.want {
			t.Errorf("%v, a packet %v after the resume: resent is %t", tt.timing, tt.delay, !tt.want)
		}
	}
}

func TestInboxAcceptsRestartWithEarlierClock(t *testing.T) {
	var in Inbox
	for _, run := range []uint64{200, 100} {
		if !in.Take(&roompb.Parcel{Run: run, Number: 1, Oldest: 1, Data: &roompb.Data{Origin: run}}, 1) {
			t.Errorf("run %d was rejected", run)
		}
	}
}

func isReplayed(s *Session, e *Entry, r Receipts) bool {
	return !e.At().Before(s.JoinedAt()) && s.Needs(e, r)
}
