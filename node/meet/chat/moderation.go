package chat

import (
	"cmp"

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

// remove deletes a message from the pages that show it, and from the history. An empty copy takes its place there, so
// that the message cannot arrive later, and that a page which was offline learns of the deletion.
func (s *Service) remove(c *webapi.Call) (any, error) {
	var q struct{ ID string }
	o, err := c.Order()
	if err = cmp.Or(err, c.Decode(&q)); err != nil {
		return nil, err
	}
	if o.Identity == "" || q.ID == "" || len(q.ID) > messageIDLimit {
		return nil, webapi.Invalid("name the message by its identity and its id")
	}
	table, prefix, err := s.tableFor(c.Here)
	if err != nil {
		return nil, err
	}
	empty := &meetpb.ChatMessage{Id: q.ID, Identity: o.Identity, SentMs: s.api.Now().UnixMilli(), Deleted: true}
	id, deletions, found := prefix+o.Identity+"/"+q.ID, 0, false
	for _, row := range s.messages(c.Here, c.Meeting) {
		switch {
		case row.is(o.Identity, q.ID) && !found: // in the same entry, so that it wins over a restored copy
			table, id, found = row.table, row.ID, true
			empty.SentMs = row.Value.SentMs // for the same readers
		case row.is(o.Identity, q.ID):
			row.table.Unshare(row.ID)
		case row.Value.Deleted:
			if deletions++; deletions >= deletionLimit {
				row.table.Unshare(row.ID)
			}
		}
	}
	if err := table.Share(id, empty); err != nil {
		return nil, err
	}
	return nil, s.rooms.Send(c.Ctx, []string{c.Here}, livekit.ChatDeletedTopic, deletion{q.ID, o.Identity})
}
