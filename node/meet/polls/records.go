package polls

import (
	"slices"
	"time"

	"maille/node/document"
	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
)

// This file has what remains of the polls after a meeting, for its minutes.

// closed returns a meeting's results, oldest first.
func (s *Service) closed(meeting string) []pollRow {
	return slices.DeleteFunc(s.inOrder(meeting), func(row pollRow) bool {
		return row.Value.State != meetpb.Poll_CLOSED
	})
}

// Results returns the polls of a room's meeting that were open at any time of a period, oldest first. Those that are
// not counted yet have no counts, and those that the main room has not seen are left out.
func (s *Service) Results(room string, from, to time.Time) (results []document.Vote) {
	id, ok := directory.MeetingID(room)
	if !ok {
		return nil
	}
	for _, row := range s.inOrder(id) {
		p := row.Value
		closedBefore := p.ClosedMs != 0 && p.ClosedMs < from.UnixMilli()
		if p.State == meetpb.Poll_DRAFT || closedBefore || p.OpenedMs > to.UnixMilli() || !isOfMainRoom(p) {
			continue
		}
		result := resultOf(p)
		if p.State != meetpb.Poll_CLOSED {
			result.Open, result.Counts = true, nil
		}
		results = append(results, result)
	}
	return results
}
