package transcript

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	transcribepb "maille/proto/transcribe"
)

// Each process dates its utterances with a clock of its own, which can be minutes off. Two clocks are related through
// the nodes with which both were compared.

// Reference returns the clock that is most likely to be right: the first of those that the most nodes agreed on. clocks
// must not be empty.
//
// A recording is dated by the time that the nodes agreed on at its start, right or wrong. For a transcript with a
// recording, the first clock that any two nodes agreed on is therefore better.
func Reference(clocks []*transcribepb.Clock, recorded bool) *transcribepb.Clock {
	best := slices.MinFunc(clocks, byTrust)
	shifts, enough := shiftsTo(best, clocks), best.Witnesses
	if recorded {
		enough = min(enough, 2)
	}
	return slices.MinFunc(clocks, func(a, b *transcribepb.Clock) int {
		earlier := cmp.Compare(a.OpenedMs+shifts[a.Id], b.OpenedMs+shifts[b.Id])
		return cmp.Or(cmp.Compare(min(b.Witnesses, enough), min(a.Witnesses, enough)), earlier, byTrust(a, b))
	})
}

func byTrust(a, b *transcribepb.Clock) int {
	return cmp.Or(cmp.Compare(b.Witnesses, a.Witnesses), cmp.Compare(len(b.AheadMs), len(a.AheadMs)),
		cmp.Compare(a.Id, b.Id))
}

// shiftsTo returns what to add to each clock's times to get the reference's, by ID. It omits the unrelated clocks.
func shiftsTo(reference *transcribepb.Clock, clocks []*transcribepb.Clock) map[string]int64 {
	shifts, ahead := map[string]int64{reference.Id: 0}, make(map[string]int64)
	maps.Copy(ahead, reference.AheadMs)
	clocks = slices.SortedFunc(slices.Values(clocks), byTrust)
	for placed := 0; placed != len(shifts); {
		placed = len(shifts)
		for _, c := range clocks {
			shift, ok := shifts[c.Id]
			if !ok {
				shift, ok = shiftOf(c, ahead)
			}
			if !ok {
				continue
			}
			shifts[c.Id] = shift
			for node, ms := range c.AheadMs {
				if _, known := ahead[node]; !known {
					ahead[node] = ms - shift
				}
			}
		}
	}
	return shifts
}

// shiftOf takes the median over the nodes, because a node's clock may have been set between two comparisons. That is
// most likely for c's own node, which may have restarted, so it never causes a tie.
func shiftOf(c *transcribepb.Clock, aheadOfReference map[string]int64) (shift int64, ok bool) {
	var votes []int64
	for node, ms := range c.AheadMs {
		if other, known := aheadOfReference[node]; known && node != c.Node {
			votes = append(votes, ms-other)
		}
	}
	ms, compared := c.AheadMs[c.Node]
	if other, known := aheadOfReference[c.Node]; known && compared && len(votes)%2 == 0 {
		votes = append(votes, ms-other)
	}
	if len(votes) == 0 {
		return 0, false
	}
	slices.Sort(votes)
	return votes[len(votes)/2], true
}

// startTolerance is how long the nodes may take to follow a dispatch, in milliseconds.
const startTolerance = 2000

// Align converts utterances to the reference clock, without modifying its arguments. It also returns the start of the
// transcript by that clock. That is requestedMs, unless the clock of the node that took the request was wrong.
func Align(
	utterances []*transcribepb.Utterance, clocks []*transcribepb.Clock,
	reference *transcribepb.Clock, requestedMs int64,
) (aligned []*transcribepb.Utterance, startedMs int64) {
	shifts := shiftsTo(reference, clocks)
	opened, undated := reference.OpenedMs, false
	for _, c := range clocks {
		opened = min(opened, c.OpenedMs+shifts[c.Id])
	}
	for _, u := range utterances {
		shift, known := shifts[u.Clock]
		undated = undated || !known
		u = proto.CloneOf(u)
		u.Clock, u.StartMs, u.EndMs = "", u.StartMs+shift, u.EndMs+shift
		for _, t := range u.Turns {
			t.StartMs, t.EndMs = t.StartMs+shift, t.EndMs+shift
		}
		aligned = append(aligned, u)
	}
	if undated || max(opened-requestedMs, requestedMs-opened) <= startTolerance {
		return aligned, min(requestedMs, opened)
	}
	return aligned, opened
}
