package data

import (
	"cmp"
	"errors"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node/room/media"
	"maille/proto/livekit"
)

// The node writes the sender into each client's data packet, because the client cannot be trusted to identify itself.
// It also clears the other fields that only a server may set. Unknown fields, which newer clients may add, are preserved.

// maxPacketBytes is LiveKit's size limit for one data packet. Browsers reject larger SCTP messages.
const maxPacketBytes = 64000

const maxDestinations = 1000

var (
	errSize      = errors.New("data: packet exceeds 64,000 bytes or 1,000 destinations")
	errMalformed = errors.New("data: malformed packet")
	errForbidden = errors.New("data: the client is not allowed to send this packet")
)

type stamped struct {
	Packet   []byte
	Sequence uint32 // sequence number of a reliable packet; 0 if none
	Metrics  bool   // deliver only to participants allowed to receive metrics
	Reply    bool   // an SDK's answer to an RPC
	// Identities and Sids are the recipients. If both are empty, the packet is a broadcast.
	Identities, Sids []string
}

type sender struct {
	Identity, Sid string
	Hidden        bool // omit the sender from its packets
	Agent         bool // may send text on behalf of other participants
}

// stamp sets the sender of a client's packet, and sets its kind according to the channel on which it arrived.
func stamp(raw []byte, from sender, reliable bool) (*stamped, error) {
	if len(raw) > maxPacketBytes {
		return nil, errSize
	}
	p := new(livekit.DataPacket)
	if proto.Unmarshal(raw, p) != nil || countValues(raw) > 1 || mistyped(p) || mistyped(p.GetUser()) {
		return nil, errMalformed
	}
	speaker := speakerOf(p, from)
	if len(speaker) > media.MaxName { // no identity is longer, and the packet repeats it
		return nil, errMalformed
	}
	if from.Hidden {
		from.Identity, from.Sid = "", ""
	}
	p.ParticipantIdentity, p.Metadata = from.Identity, nil
	p.DataStreamOnBehalfOfIdentity, p.DataStreamActualSenderIdentity = "", ""
	if speaker != "" {
		attribute(p, speaker, from.Identity)
	}
	s := &stamped{Identities: p.DestinationIdentities}
	switch v := p.Value.(type) {
	case *livekit.DataPacket_Speaker:
		return nil, errForbidden
	case *livekit.DataPacket_Transcription:
		if !from.Agent {
			return nil, errForbidden
		}
	case *livekit.DataPacket_Metrics:
		s.Metrics = true
	case *livekit.DataPacket_RpcAck, *livekit.DataPacket_RpcResponse:
		s.Reply = true
	case *livekit.DataPacket_User: // older clients keep the sender and recipients in the user packet
		u := v.User
		// Without a sender, it would pass for the node's.
		if from.Hidden && (u.GetTopic() == livekit.TranscriptionTopic || u.GetTopic() == livekit.DataLossTopic) {
			return nil, errForbidden
		}
		s.Identities, s.Sids = append(s.Identities, u.DestinationIdentities...), u.DestinationSids
		u.DestinationIdentities, u.DestinationSids = nil, nil
		p.DestinationIdentities = s.Identities // or else its readers would take it for a broadcast
		u.ParticipantIdentity, u.ParticipantSid = from.Identity, from.Sid
	}
	if len(s.Identities)+len(s.Sids) > maxDestinations {
		return nil, errSize
	}
	p.ParticipantSid, p.Kind = from.Sid, livekit.DataPacket_RELIABLE
	if !reliable {
		p.Kind, p.Sequence = livekit.DataPacket_LOSSY, 0
	}
	s.Sequence = p.Sequence
	var err error
	s.Packet, err = proto.Marshal(p)
	return s, err
}

// addRecipients adds identities to an encoded packet, as long as they fit.
func addRecipients(packet []byte, identities []string) []byte {
	for _, identity := range identities {
		// Protobuf decoders concatenate the values of a repeated field.
		field, err := proto.Marshal(&livekit.DataPacket{DestinationIdentities: []string{identity}})
		if err == nil && len(packet)+len(field) <= maxPacketBytes {
			packet = append(packet, field...)
		}
	}
	return packet
}

// speakerOf returns the other participant on whose behalf an agent sends a packet, or "". The agent may be hidden.
func speakerOf(p *livekit.DataPacket, from sender) string {
	speaker := cmp.Or(p.ParticipantIdentity, p.DataStreamOnBehalfOfIdentity)
	if !from.Agent || speaker == from.Identity {
		return ""
	}
	return speaker
}

// attribute marks a packet as an agent's transcript of a participant's speech. As on LiveKit's server, that is only
// possible for a chat message, a text stream header or an encrypted packet. The last keeps the agent as its sender,
// because it could contain anything.
func attribute(p *livekit.DataPacket, speaker, agent string) {
	switch chat, text := p.GetChatMessage(), p.GetStreamHeader().GetTextHeader(); {
	case chat != nil:
		chat.Generated, p.ParticipantIdentity = true, speaker
	case text != nil:
		text.Generated, p.ParticipantIdentity = true, speaker
	case p.GetEncryptedPacket() == nil:
		return
	}
	p.DataStreamOnBehalfOfIdentity, p.DataStreamActualSenderIdentity = speaker, agent
}

// countValues counts the fields of the value oneof in an encoded packet. If there are several, decoders disagree on
// which one takes effect.
func countValues(raw []byte) (n int) {
	values := new(livekit.DataPacket).ProtoReflect().Descriptor().Oneofs().ByName("value").Fields()
	for len(raw) > 0 {
		num, _, size := protowire.ConsumeField(raw)
		if values.ByNumber(num) != nil {
			n++
		}
		raw = raw[size:]
	}
	return n
}

// mistyped reports whether a known field has the wrong wire type. Only Go's decoder accepts such fields, treating them
// as unknown.
func mistyped(message proto.Message) bool {
	m := message.ProtoReflect()
	for unknown := m.GetUnknown(); len(unknown) > 0; {
		num, _, size := protowire.ConsumeField(unknown)
		if m.Descriptor().Fields().ByNumber(num) != nil {
			return true
		}
		unknown = unknown[size:]
	}
	return false
}
