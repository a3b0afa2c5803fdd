package ledger

import (
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

const (
	// ChatDeadline is how long a run waits for its last chat messages. Earlier ones may take any time.
	ChatDeadline = 3 * time.Second
	// inboxLimit caps the messages that are remembered for one subscriber, early or missing. A missing message beyond
	// it stays missing even if it arrives.
	inboxLimit = 10_000
)

// inbox matches the messages that arrive with those that are due, by ID.
type inbox struct {
	early   map[int]bool // arrived, but not audited yet
	missing map[int]int  // the authors of those that were audited, but have not arrived
	next    int          // the lowest ID that has not been audited
	newest  map[int]int  // the highest ID that has arrived, by author
}

// Read records that a subscriber has received a chat message.
func (l *Ledger) Read(s *Subscriber, m script.Message, at time.Duration) {
	l.auditArrival(s, m, at)
	in, id := &s.chat, m.ID
	if author, late := in.missing[id]; late {
		delete(in.missing, id)
		l.add(result.Chat, author, s, result.Amount{Received: 1})
	} else if id >= in.next && len(in.early) < inboxLimit {
		if in.early == nil {
			in.early = make(map[int]bool)
		}
		in.early[id] = true
	}
}

func (l *Ledger) auditChat(from, to time.Duration) {
	for _, m := range l.script.Messages(from, to) {
		due := m.At >= l.from && m.At < l.until && l.settled(m.Author, m.At)
		for _, s := range l.subscribers {
			in := &s.chat
			arrived := in.early[m.ID]
			delete(in.early, m.ID)
			in.next = m.ID + 1
			if !due || s.member == m.Author || !l.settled(s.member, m.At) {
				continue
			}
			l.count(result.Chat, m.Author, s, 1, arrived)
			if !arrived && len(in.missing) < inboxLimit {
				if in.missing == nil {
					in.missing = make(map[int]int)
				}
				in.missing[m.ID] = m.Author
			}
		}
	}
}
