package livekit

import "google.golang.org/protobuf/encoding/protowire"

// NodeField is the number of the ParticipantInfo field that holds the name of the participant's node. LiveKit's clients
// ignore it. It is omitted from the .proto file to keep it out of JSON, because some SDKs reject webhooks that contain
// unknown fields.
const NodeField protowire.Number = 1000

// ChatNotesField is the number of a boolean ParticipantInfo field: the participant's client answers on ChatNoteTopic.
// The .proto file omits it, like NodeField.
const ChatNotesField protowire.Number = 1001

// AddChatNotes sets the ChatNotesField of p.
func AddChatNotes(p *ParticipantInfo) {
	m := p.ProtoReflect()
	m.SetUnknown(protowire.AppendVarint(protowire.AppendTag(m.GetUnknown(), ChatNotesField, protowire.VarintType), 1))
}

// SetNode sets the NodeField of p, and clears its ChatNotesField.
func SetNode(p *ParticipantInfo, name string) {
	p.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, NodeField, protowire.BytesType), name))
}

// NodeOf returns the NodeField of p, or "" if it is absent.
func NodeOf(p *ParticipantInfo) string {
	name, _ := protowire.ConsumeString(unknownField(p, NodeField, protowire.BytesType))
	return name
}

// HasChatNotes returns the ChatNotesField of p.
func HasChatNotes(p *ParticipantInfo) bool {
	value, _ := protowire.ConsumeVarint(unknownField(p, ChatNotesField, protowire.VarintType))
	return value != 0
}

// unknownField returns the bytes that start with a field's value, or nil.
func unknownField(p *ParticipantInfo, wanted protowire.Number, wantedKind protowire.Type) []byte {
	for b := p.ProtoReflect().GetUnknown(); len(b) > 0; {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return nil
		}
		if number == wanted && kind == wantedKind {
			return b[n:]
		}
		size := protowire.ConsumeFieldValue(number, kind, b[n:])
		if size < 0 {
			return nil
		}
		b = b[n+size:]
	}
	return nil
}
