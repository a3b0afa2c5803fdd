package decisionrecord

import (
	"cmp"
	"slices"

	"maille/node/document"
	"maille/node/meet/council/procedure"
	meetpb "maille/proto/meet"
)

// The keys of the texts that head the lists of the attendance, in their order.
const (
	present     = "list_present"
	represented = "list_represented"
	absent      = "list_absent"
	inRoom      = "list_in_room"
	matched     = "list_matched"
)

var attendanceLists = []string{present, represented, absent, inRoom, matched}

type attendanceKey struct {
	list   string
	member uint32
}

// addAttendance lists all members before a sitting's first vote, and before a later one those whose place has changed.
func (r *Record) addAttendance(p *meetpb.Poll) {
	now, changed := make(map[attendanceKey]string), make(map[string][]string)
	enter := func(list string, v *meetpb.Voter) {
		key, line := attendanceKey{list, v.Member}, r.ballotOf(v)
		now[key] = line
		if r.known[key] != line {
			changed[list] = append(changed[list], line)
		}
	}
	attending := slices.Concat(p.Roll, p.NotTakingPart, p.Absent)
	slices.SortStableFunc(attending, func(a, b *meetpb.Voter) int { return cmp.Compare(a.Member, b.Member) })
	for _, v := range attending {
		switch {
		case procedure.IsProxy(v):
			enter(represented, v)
		case !v.Attends && !slices.Contains(p.Roll, v):
			enter(absent, v)
		default:
			enter(present, v)
			if v.InRoom {
				enter(inRoom, v)
			}
			if v.Matched {
				enter(matched, v)
			}
		}
	}
	switch {
	case r.known == nil:
		r.addFigureLine(r.figure(r.language.Text("councilInOffice"), len(attending)))
	case len(changed) > 0:
		r.d.Add(document.Subheading, r.language.Text("recordChanges"))
	}
	for _, list := range attendanceLists {
		r.addList(r.language.Text(list), changed[list])
	}
	r.known = now
}
