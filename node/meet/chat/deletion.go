package chat

import (
	"cmp"
	"slices"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// deletionLimit is how many deletions a room remembers. A host would have to delete the whole history twice.
const deletionLimit = 500

type deletion struct {
	ID   string `json:"id"`
	From string `json:"from"`
}

// remove deletes a message that the caller has written, in any tab. Moderators can delete anyone's.
func (s *Service) remove(c *webapi.Call) (any, error) {
	var q struct{ ID string }
	o, err := c.Order()
	if err = cmp.Or(err, c.Decode(&q)); err != nil {
		return nil, err
	}
	switch d := (deletion{q.ID, o.Identity}); {
	case d.From == "":
		return nil, webapi.Invalid("name the message by its identity and its id")
	case c.Role().Moderates():
		err = s.delete(c, d)
		s.api.Audit(c, "POST /chat/delete", err)
		return nil, err
	case credentials.ParseAttendee(d.From).Person() != c.Pass.Attendee.Person():
		return nil, webapi.ErrForbidden
	default:
		return nil, s.deleteOwn(c, d)
	}
}

// removeByToken deletes a message of the token's identity.
func (s *Service) removeByToken(c *webapi.Call) (any, error) {
	return nil, s.deleteOwn(c, deletion{c.R.URL.Query().Get("id"), c.Identity})
}

// deleteOwn keeps a participant who may not write from reaching the whole room with invented IDs. An encrypted meeting
// has no history in which to look them up.
func (s *Service) deleteOwn(c *webapi.Call, d deletion) error {
	if err := d.validate(); err != nil {
		return err
	}
	m := s.meetingOf(c.Here)
	known := slices.ContainsFunc(s.messages(c.Here, m), func(row copied) bool { return row.is(d.From, d.ID) })
	if !known && (m == nil || !directory.Encrypted(m.Id)) {
		p, err := s.rooms.Get(c.Ctx, c.Here, c.Identity)
		if !p.GetPermission().GetCanPublishData() {
			return cmp.Or(webapi.UnlessGone(err), error(webapi.ErrForbidden))
		}
	}
	return s.delete(c, d)
}

func (d deletion) validate() error {
	if d.ID == "" || len(d.ID) > messageIDLimit {
		return webapi.Invalid("the message's id must have between 1 and %d bytes", messageIDLimit)
	}
	return nil
}

// delete removes a message from the pages that show it, and from the history. An empty copy takes its place there, so
// that the message cannot arrive later, and that a page which was offline learns of the deletion.
func (s *Service) delete(c *webapi.Call, d deletion) error {
	if err := d.validate(); err != nil {
		return err
	}
	table, prefix, err := s.tableFor(c.Here)
	if err != nil {
		return err
	}
	empty := &meetpb.ChatMessage{Id: d.ID, Identity: d.From, SentMs: s.api.Now().UnixMilli(), Deleted: true}
	id, found := prefix+d.From+"/"+d.ID, false
	var earlier []copied
	for _, row := range s.messages(c.Here, s.meetingOf(c.Here)) {
		switch {
		case row.is(d.From, d.ID) && !found: // in the same entry, so that it wins over a restored copy
			table, id, found = row.table, row.ID, true
			empty.SentMs = row.Value.SentMs // for the same readers
		case row.is(d.From, d.ID):
			row.table.Unshare(row.ID)
		case row.Value.Deleted:
			earlier = append(earlier, row)
		}
	}
	makeRoom(earlier)
	if err := table.Share(id, empty); err != nil {
		return err
	}
	return s.rooms.Send(c.Ctx, []string{c.Here}, livekit.ChatDeletedTopic, d)
}

// makeRoom takes a room's deletions, newest first, and forgets as many as a new one requires. They are the oldest of
// the author who has the most, so that nobody's own deletions bring back the message of another.
func makeRoom(deletions []copied) {
	for len(deletions) >= deletionLimit {
		counts, largest, oldest := make(map[string]int), 0, 0
		for i, row := range deletions {
			author := personOf(row.Value.Identity)
			if counts[author]++; counts[author] >= largest {
				largest, oldest = counts[author], i
			}
		}
		deletions[oldest].table.Unshare(deletions[oldest].ID)
		deletions = slices.Delete(deletions, oldest, oldest+1)
	}
}
