package signal

import (
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

var (
	joinField   = new(livekit.SignalResponse).ProtoReflect().Descriptor().Fields().ByName("join").Number()
	othersField = new(livekit.JoinResponse).ProtoReflect().Descriptor().Fields().ByName("other_participants").Number()
)

// RosterEncoder encodes each participant of a room once for all JoinResponses. A ParticipantInfo must not be modified after
// it was passed in. The zero value is ready for use by one goroutine.
type RosterEncoder struct {
	encoded map[*livekit.ParticipantInfo][]byte
}

// Reset frees the cache, which also holds outdated entries. Call it periodically.
func (e *RosterEncoder) Reset() { e.encoded = nil }

// Size returns the size of a participant in a message, in bytes.
func (e *RosterEncoder) Size(info *livekit.ParticipantInfo) int {
	b, _ := e.field(info) // WriteJoin reports the error
	return len(b)
}

func (e *RosterEncoder) field(info *livekit.ParticipantInfo) ([]byte, error) {
	if b, ok := e.encoded[info]; ok {
		return b, nil
	}
	b, err := proto.Marshal(info)
	if err != nil {
		return nil, err
	}
	if e.encoded == nil {
		e.encoded = make(map[*livekit.ParticipantInfo][]byte)
	}
	e.encoded[info] = protowire.AppendBytes(protowire.AppendTag(nil, othersField, protowire.BytesType), b)
	return e.encoded[info], nil
}

// WriteJoin is like Conn.Write for join with others as its OtherParticipants, which must not be set yet.
func (e *RosterEncoder) WriteJoin(c Conn, join *livekit.JoinResponse, others []*livekit.ParticipantInfo) error {
	s, ok := c.(*socket)
	if !ok || s.text.Load() {
		join.OtherParticipants = others
		return c.Write(livekit.Respond(join))
	}
	b, err := e.encodeJoin(join, others)
	if err != nil {
		return err
	}
	if err = s.enqueue(frame{b: b}, 0); err == nil {
		s.answered(livekit.Respond(join))
	}
	return err
}

// encodeJoin returns a SignalResponse. The fields of a protobuf message may come in any order.
func (e *RosterEncoder) encodeJoin(join *livekit.JoinResponse, others []*livekit.ParticipantInfo) ([]byte, error) {
	own, err := proto.Marshal(join)
	if err != nil {
		return nil, err
	}
	parts, size := append(make([][]byte, 1, 2+len(others)), own), len(own)
	for _, info := range others {
		b, err := e.field(info)
		if err != nil {
			return nil, err
		}
		parts, size = append(parts, b), size+len(b)
	}
	parts[0] = protowire.AppendVarint(protowire.AppendTag(nil, joinField, protowire.BytesType), uint64(size))
	return slices.Concat(parts...), nil
}
