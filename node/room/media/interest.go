package media

import (
	"maps"

	"maille/node/room/roster"
)

// anyTrack is the key of the subscribers that subscribe automatically. No sid is empty.
const anyTrack = ""

// interests lists the subscribers that have requested or received a track, by sid. A muted participant's changes concern
// only those, so an arrival does not visit the whole crowd.
type interests map[string]map[*Subscriber]bool

func (x interests) add(sid string, s *Subscriber) {
	if x[sid] == nil {
		x[sid] = make(map[*Subscriber]bool)
	}
	x[sid][s] = true
}

func (x interests) remove(sid string, s *Subscriber) {
	if delete(x[sid], s); len(x[sid]) == 0 {
		delete(x, sid)
	}
}

// concerned returns the subscribers that a change may affect.
func (t *Tracks) concerned(c roster.Change) map[*Subscriber]bool {
	if len(t.interests[anyTrack]) > len(t.subscribers)/2 {
		return t.subscribers
	}
	out := make(map[*Subscriber]bool)
	maps.Copy(out, t.interests[anyTrack])
	for _, m := range []*roster.Member{c.Old, c.New} {
		if m == nil {
			continue
		}
		for _, info := range m.Info.Tracks {
			if !info.Muted {
				return t.subscribers
			}
			maps.Copy(out, t.interests[info.Sid])
		}
	}
	maps.DeleteFunc(out, func(s *Subscriber, _ bool) bool { return !s.open })
	return out
}
