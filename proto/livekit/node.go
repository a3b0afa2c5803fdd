package livekit

import "google.golang.org/protobuf/encoding/protowire"

// NodeField is the number of the ParticipantInfo field that holds the name of the participant's node. LiveKit's clients
// ignore it. It is omitted from the .proto file to keep it out of JSON, because some SDKs reject webhooks that contain
// unknown fields.
const NodeField protowire.Number = 1000

// SetNode sets the NodeField of p.
func SetNode(p *ParticipantInfo, name string) {
	p.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, NodeField, protowire.BytesType), name))
}

// NodeOf returns the NodeField of p, or "" if it is absent.
func NodeOf(p *ParticipantInfo) string {
	for b := p.ProtoReflect().GetUnknown(); len(b) > 0; {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return ""
		}
		if number == NodeField && kind == protowire.BytesType {
			name, _ := protowire.ConsumeString(b[n:])
			return name
		}
		size := protowire.ConsumeFieldValue(number, kind, b[n:])
		if size < 0 {
			return ""
		}
		b = b[n+size:]
	}
	return ""
}
