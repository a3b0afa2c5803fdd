package client

import (
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// Field numbers in SignalResponse, and of the participant lists in two of its messages.
const (
	joinField, joinListField     = 1, 3
	updateField, updateListField = 5, 1
	qualityField                 = 12
)

// rosterLimit holds several versions of each participant of the largest test.
const rosterLimit = 50_000

// Roster decodes each version of a participant once for all clients that share it, and skips connection qualities. The
// results must not be modified. The zero value is ready to use.
type Roster struct {
	mu    sync.Mutex // guards known
	known map[string]*livekit.ParticipantInfo
}

// decode is proto.Unmarshal if r is nil.
func (r *Roster) decode(b []byte) (_ *livekit.SignalResponse, err error) {
	field, _, n := protowire.ConsumeTag(b)
	body, size := protowire.ConsumeBytes(b[max(n, 0):])
	m := new(livekit.SignalResponse)
	switch {
	case r == nil || n+size != len(b):
	case field == qualityField:
		return m, nil
	case field == joinField:
		join := new(livekit.JoinResponse)
		join.OtherParticipants, err = r.split(body, joinListField, join)
		return livekit.Respond(join), err
	case field == updateField:
		update := new(livekit.ParticipantUpdate)
		update.Participants, err = r.split(body, updateListField, update)
		return livekit.Respond(update), err
	}
	return m, proto.Unmarshal(b, m)
}

// split returns the participants in one field of a message, and decodes its other fields into rest.
func (r *Roster) split(b []byte, listField protowire.Number, rest proto.Message) (list []*livekit.ParticipantInfo, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.known == nil || len(r.known) > rosterLimit {
		r.known = make(map[string]*livekit.ParticipantInfo)
	}
	var other []byte
	for len(b) > 0 {
		field, _, n := protowire.ConsumeField(b)
		if n < 0 {
			return nil, protowire.ParseError(n)
		}
		encoded := b[:n]
		if b = b[n:]; field != listField {
			other = append(other, encoded...)
			continue
		}
		encoded, _ = protowire.ConsumeBytes(encoded[protowire.SizeTag(field):])
		p := r.known[string(encoded)]
		if p == nil {
			p = new(livekit.ParticipantInfo)
			if err := proto.Unmarshal(encoded, p); err != nil {
				return nil, err
			}
			r.known[string(encoded)] = p
		}
		list = append(list, p)
	}
	return list, proto.Unmarshal(other, rest)
}
