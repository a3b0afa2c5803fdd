package rights

import (
	"cmp"
	"math"
	"slices"
	"time"

	"maille/node/room/disclosure"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

const (
	// reloadTimeout is how long a reload may take, including the click on Join. The node cannot tell one from a
	// departure, because the page says goodbye in both cases.
	reloadTimeout = 2 * time.Minute
	// outageTimeout is the longest loss of the connection after which a participant gets the messages from meanwhile.
	outageTimeout = 15 * time.Minute
	// historyLimit is how many earlier locks, or removals of one person, a decision remembers.
	historyLimit = 64
)

// History returns when a decision was switched on, oldest first.
func History(d *meetpb.Decision) []int64 {
	times := slices.Clone(d.GetEarlierMs())
	if d.GetOn() {
		times = append(times, d.MadeMs)
	}
	return times[max(0, len(times)-historyLimit):]
}

// firstAfter returns the first time after ms at which a decision may have been switched on, or math.MaxInt64.
func firstAfter(d *meetpb.Decision, ms int64) int64 {
	times := History(d)
	switch i, _ := slices.BinarySearch(times, ms+1); {
	case i == len(times):
		return math.MaxInt64
	case i == 0 && len(times) == historyLimit: // earlier ones are forgotten
		return ms
	default:
		return times[i]
	}
}

// ChatPeriods returns the times from which a person may read the chat. stays are their sessions, of which a running one
// has Connected as its end. Outside the meeting service, c and s are empty.
//
// A person may read what was written during a session, and between two sessions of one tab if that was a reload or a
// lost connection. A lock or a removal in between shows that the hosts took the person to be out. A shared chat adds
// all that came before a session, but nothing after the last.
func (c Controls) ChatPeriods(s Standing, stays []*meetpb.Stay) (periods []disclosure.Period) {
	stays = slices.SortedFunc(slices.Values(stays), func(a, b *meetpb.Stay) int {
		return cmp.Compare(a.JoinedMs, b.JoinedMs)
	})
	for i, stay := range stays {
		end, removedMs := stay.LeftMs, firstAfter(s.Removal, stay.JoinedMs)
		later := stays[i+1:]
		sameTab := func(next *meetpb.Stay) bool { return next.Identity == stay.Identity }
		if j := slices.IndexFunc(later, sameTab); j >= 0 && end != Connected {
			back, excludedMs := later[j].JoinedMs, min(removedMs, firstAfter(c.Lock, end))
			if back > end && back-end <= c.grace(stay).Milliseconds() && excludedMs > back {
				end = back
			}
		}
		period := disclosure.Period{From: time.UnixMilli(c.FinishedMs + 1)}
		if !c.InForce(c.Chat) {
			period.From = time.UnixMilli(max(stay.JoinedMs, c.FinishedMs+1))
		}
		if until := min(end, removedMs); until != Connected {
			period.Until = time.UnixMilli(until)
		}
		periods = append(periods, period)
	}
	return periods
}

// grace returns for how long after a session its participant still counts as admitted, if they return.
func (c Controls) grace(stay *meetpb.Stay) time.Duration {
	switch livekit.DisconnectReason(stay.Reason) {
	case livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.DisconnectReason_ROOM_DELETED,
		livekit.DisconnectReason_ROOM_CLOSED:
		return 0
	case livekit.DisconnectReason_CLIENT_INITIATED:
		if c.Meeting == nil { // only the service's page marks a departure, by returning under a new identity
			return 0
		}
		return reloadTimeout
	}
	return outageTimeout
}
