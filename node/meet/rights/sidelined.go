package rights

import (
	"slices"
	"time"

	"maille/node/room/disclosure"
	meetpb "maille/proto/meet"
)

// sidelinedLimit is the number of periods that a person's record keeps apart. Earlier ones are merged.
const sidelinedLimit = 16

// IsSidelined reports whether a person stays in the main room only because they have not followed an invitation. The
// server cannot check that they sit in a meeting room, so they receive nothing from it, unless the hosts let them go
// there anyway.
func (c Controls) IsSidelined(s Standing, now time.Time) bool {
	return c.Invitation(s, now) != "" && !c.MayEnterGroup(s, "", now)
}

// SidelinedRecord returns what s.Sidelined must be now, and whether that is a change. A period starts with the
// invitation, so that it includes an absence since then.
func (c Controls) SidelinedRecord(s Standing, now time.Time) (_ *meetpb.Decision, changed bool) {
	old, on := s.Sidelined, c.IsSidelined(s, now)
	if on == old.GetOn() {
		return old, false
	}
	ms := now.UnixMilli()
	if on {
		ms = max(c.Groups.OpenedMs, s.Assignment.GetMadeMs())
	}
	ms = max(ms, old.GetMadeMs())
	times := append(slices.Clone(old.GetSidelinedMs()), ms)
	if len(times) > 2*sidelinedLimit {
		times = slices.Delete(times, 1, 3)
	}
	return &meetpb.Decision{On: on, MadeMs: ms, SidelinedMs: times}, true
}

// SidelinedPeriods returns the times from which a person may not read the chat, whatever ChatPeriods says. A shared chat
// leaves only a period that has not ended.
func (c Controls) SidelinedPeriods(s Standing, now time.Time) (periods []disclosure.Period) {
	record, _ := c.SidelinedRecord(s, now)
	for pair := range slices.Chunk(record.GetSidelinedMs(), 2) {
		period := disclosure.Period{From: time.UnixMilli(pair[0])}
		if len(pair) == 2 {
			period.Until = time.UnixMilli(pair[1])
		}
		if period.Until.IsZero() || !c.InForce(c.Chat) {
			periods = append(periods, period)
		}
	}
	return periods
}
