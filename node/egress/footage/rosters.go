package footage

import (
	"encoding/json"
	"slices"

	"maille/node/egress/file"
)

// rosters gives a composite the tiles of all writers that record at the same time. During a partition, each sees only
// the participants on its own side.
type rosters struct {
	parts []part
	lists [][]file.Participant // the latest of each part
}

func newRosters(parts []part) *rosters {
	return &rosters{parts: parts, lists: make([][]file.Participant, len(parts))}
}

// combine returns a note of one part with the participants of the others added.
func (r *rosters) combine(from int, s file.Sample) file.Sample {
	var n file.Note
	if json.Unmarshal(s.Data, &n) != nil || n.Participants == nil {
		return s
	}
	r.lists[from] = *n.Participants
	all := []file.Participant{}
	for i, list := range r.lists {
		if i != from && r.parts[i].until <= s.Time {
			continue
		}
		for _, p := range list {
			at := slices.IndexFunc(all, func(listed file.Participant) bool { return listed.Identity == p.Identity })
			if at < 0 {
				all = append(all, p)
			} else if i == from {
				all[at] = p
			}
		}
	}
	n.Participants = &all
	s.Data, _ = json.Marshal(n) // it has just been decoded
	return s
}
