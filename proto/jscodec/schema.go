package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/proto/livekit"
)

// roots are the messages that travel on their own, with the names of their encodeX and decodeX functions.
var roots = []struct {
	message proto.Message
	name    string
}{
	{new(livekit.SignalRequest), "Request"},
	{new(livekit.SignalResponse), "Response"},
	{new(livekit.DataPacket), "Data"},
	{new(livekit.KeyEnvelope), "KeyEnvelope"},
	{new(livekit.KeyMessage), "KeyMessage"},
}

// used lists the other messages that the page reads or writes. Every visitor downloads the tables, so a field with any
// other message type is left out, and the page skips it as unknown.
var used = strings.Fields(`
	AddTrackRequest ChatMessage Codec ConnectionQualityInfo ConnectionQualityUpdate DataChannelInfo
	DataChannelReceiveState DataReceipt DataStreamByteHeader DataStreamChunk DataStreamHeader DataStreamTextHeader
	DataStreamTrailer FullRosterRequest ICEServer JoinResponse LeaveRequest MediaSectionsRequirement MuteTrackRequest
	PageFeatures ParticipantInfo ParticipantPermission ParticipantUpdate Ping Pong ReconnectResponse RequestResponse
	Room RoomUpdate ServerInfo SessionDescription SharedAudioRequest SimulcastCodec SimulcastCodecInfo SpeakerInfo
	SpeakersChanged StreamStateInfo StreamStateUpdate SubscribedCodec SubscribedQuality SubscribedQualityUpdate
	SyncState TimedVersion TrackInfo TrackPublishedResponse TrackUnpublishedResponse Transcription TranscriptionSegment
	TrickleRequest UndecodableVideo UpdateParticipantMetadata UpdateSubscription UpdateTrackSettings UserPacket
	VideoLayer KeyAdmission KeyBox KeyCard KeyEpoch KeyFarewell KeyHello KeyList KeyLock KeyMember KeyOffer
	KeyOrder KeyOrderReceipt KeyPacket KeyReceipt KeyStamp KeyWelcome SealedChat ChatNote`)

// unusedFields are left out although their types are not.
var unusedFields = []protoreflect.FullName{
	"livekit.DataPacket.metadata", "livekit.DataPacket.data_stream_on_behalf_of_identity",
	"livekit.DataPacket.data_stream_actual_sender_identity",
}

// enums are those that the page uses, by their names there.
var enums = map[string]protoreflect.Enum{
	"Action":           livekit.LeaveRequest_Action(0),
	"Encryption":       livekit.Encryption_Type(0),
	"KeyVersion":       livekit.KeyEnvelope_Version(0),
	"Kind":             livekit.ParticipantInfo_Kind(0),
	"LayerMode":        livekit.VideoLayer_Mode(0),
	"LinkQuality":      livekit.ConnectionQuality(0),
	"Operation":        livekit.DataStream_OperationType(0),
	"Outcome":          livekit.RequestResponse_Reason(0),
	"ParticipantState": livekit.ParticipantInfo_State(0),
	"Quality":          livekit.VideoQuality(0),
	"Reason":           livekit.DisconnectReason(0),
	"Source":           livekit.TrackSource(0),
	"StreamState":      livekit.StreamState(0),
	"Target":           livekit.SignalTarget(0),
	"TrackType":        livekit.TrackType(0),
}

// valueType is a type's name in a table and in JSDoc.
type valueType struct{ codec, doc string }

// scalars are the types that protobuf.js implements.
var scalars = map[protoreflect.Kind]valueType{
	protoreflect.BoolKind:   {"BOOL", "boolean"},
	protoreflect.BytesKind:  {"BYTES", "Uint8Array"},
	protoreflect.EnumKind:   {"INT32", "number"},
	protoreflect.FloatKind:  {"FLOAT", "number"},
	protoreflect.Int32Kind:  {"INT32", "number"},
	protoreflect.Int64Kind:  {"INT64", "number"},
	protoreflect.StringKind: {"STRING", "string"},
	protoreflect.Uint32Kind: {"UINT32", "number"},
	protoreflect.Uint64Kind: {"UINT64", "number"},
}

type message struct {
	name   string
	fields []field
}

type field struct {
	valueType
	number   protoreflect.FieldNumber
	name     string
	label    string // a constant of protobuf.js, or ""
	optional bool   // undefined if it is not on the wire
}

// schema holds the page's messages, each after those that it refers to.
type schema []message

func pageSchema() (schema, error) {
	var s schema
	for _, root := range roots {
		if err := s.add(root.message.ProtoReflect().Descriptor()); err != nil {
			return nil, err
		}
	}
	for _, name := range used {
		if !s.has(name) {
			return nil, fmt.Errorf("none of the page's messages contains a %s", name)
		}
	}
	return s, nil
}

func (s schema) has(name string) bool {
	return slices.ContainsFunc(s, func(m message) bool { return m.name == name })
}

// add adds d and the messages that it refers to, none of which may contain itself.
func (s *schema) add(d protoreflect.MessageDescriptor) error {
	m := message{name: typeName(d)}
	if s.has(m.name) {
		return nil
	}
	for _, fd := range usedFields(d) {
		f, err := describe(fd)
		if err == nil && fd.Message() != nil && !fd.IsMap() {
			err = s.add(fd.Message())
		}
		if err != nil {
			return err
		}
		m.fields = append(m.fields, f)
	}
	if m.name == "ParticipantInfo" { // the .proto file omits these fields
		node := field{valueType: scalars[protoreflect.StringKind], number: livekit.NodeField, name: "node"}
		notes := field{valueType: scalars[protoreflect.BoolKind], number: livekit.ChatNotesField, name: "chatNotes"}
		m.fields = append(m.fields, node, notes)
	}
	*s = append(*s, m)
	return nil
}

// usedFields returns fields in the order in which Go encodes them, so that tests can compare bytes: by number, with the
// oneof last.
func usedFields(d protoreflect.MessageDescriptor) []protoreflect.FieldDescriptor {
	var plain, members []protoreflect.FieldDescriptor
	for i := range d.Fields().Len() {
		switch f := d.Fields().Get(i); {
		case f.Message() != nil && !f.IsMap() && !slices.Contains(used, typeName(f.Message())):
		case slices.Contains(unusedFields, f.FullName()):
		case inOneof(f):
			members = append(members, f)
		default:
			plain = append(plain, f)
		}
	}
	byNumber := func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) }
	slices.SortFunc(plain, byNumber)
	slices.SortFunc(members, byNumber)
	return append(plain, members...)
}

func inOneof(f protoreflect.FieldDescriptor) bool {
	return f.ContainingOneof() != nil && !f.ContainingOneof().IsSynthetic()
}

func describe(d protoreflect.FieldDescriptor) (field, error) {
	f := field{valueType: scalars[d.Kind()], number: d.Number(), name: d.JSONName(), optional: d.HasPresence()}
	if m := d.Message(); m != nil {
		f.valueType = valueType{tableName(typeName(m)), typeName(m)}
	}
	supported := f.codec != ""
	switch {
	case d.IsMap():
		supported = d.MapKey().Kind() == protoreflect.StringKind && d.MapValue().Kind() == protoreflect.StringKind
		f.label, f.valueType = "MAP", valueType{"STRING", "Record<string, string>"}
	case d.IsList():
		f.label, f.doc = "REPEATED", f.doc+"[]"
	case inOneof(d):
		supported = supported && d.ContainingOneof().Index() == 0
		f.label = "ONEOF"
	case d.HasOptionalKeyword():
		f.label = "OPTIONAL"
	}
	if !supported {
		return f, fmt.Errorf("protobuf.js does not implement the type or the second oneof of %s", d.FullName())
	}
	return f, nil
}

// typeName turns livekit.DataStream.Header into DataStreamHeader.
func typeName(d protoreflect.MessageDescriptor) string {
	return strings.ReplaceAll(strings.TrimPrefix(string(d.FullName()), "livekit."), ".", "")
}

// tableName differs from the type's name, because TypeScript would merge the two declarations.
func tableName(typeName string) string { return typeName + "Table" }
