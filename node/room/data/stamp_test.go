package data

import (
	"bytes"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/proto/livekit"
)

var ann = sender{Identity: "ann", Sid: "PA_ann"}

func encode(t testing.TB, p *livekit.DataPacket, more ...byte) []byte {
	t.Helper()
	b, err := proto.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	return append(b, more...)
}

func chunk() *livekit.DataPacket_StreamChunk {
	return &livekit.DataPacket_StreamChunk{StreamChunk: &livekit.DataStream_Chunk{StreamId: "s", ChunkIndex: 3, Content: []byte("abc")}}
}

func packet(identity, sid string, p *livekit.DataPacket) *livekit.DataPacket {
	p.ParticipantIdentity, p.ParticipantSid = identity, sid
	return p
}

func onBehalf(agent string, p *livekit.DataPacket) *livekit.DataPacket {
	p.DataStreamOnBehalfOfIdentity, p.DataStreamActualSenderIdentity = p.ParticipantIdentity, agent
	return p
}

func TestStampSetsSender(t *testing.T) {
	user := func(u *livekit.UserPacket) *livekit.DataPacket_User { return &livekit.DataPacket_User{User: u} }
	hidden, agent := ann, ann
	hidden.Hidden, agent.Agent = true, true
	hiddenAgent := agent
	hiddenAgent.Hidden = true
	text := func(generated bool) *livekit.DataPacket_StreamHeader {
		return &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{StreamId: "s", Topic: "lk.transcription", ContentHeader: &livekit.DataStream_Header_TextHeader{
			TextHeader: &livekit.DataStream_TextHeader{Generated: generated},
		}}}
	}
	file := func() *livekit.DataPacket_StreamHeader {
		return &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{StreamId: "s", ContentHeader: &livekit.DataStream_Header_ByteHeader{
			ByteHeader: &livekit.DataStream_ByteHeader{Name: "f"},
		}}}
	}
	chat := func(generated bool) *livekit.DataPacket_ChatMessage {
		return &livekit.DataPacket_ChatMessage{ChatMessage: &livekit.ChatMessage{Id: "1", Message: "hi", Generated: generated}}
	}
	forged := &livekit.DataPacket{
		Kind: livekit.DataPacket_LOSSY, ParticipantIdentity: "eve", ParticipantSid: "PA_eve", Sequence: 7,
		DestinationIdentities: []string{"bob"},
		Value: user(&livekit.UserPacket{
			ParticipantIdentity: "eve", ParticipantSid: "PA_eve", Payload: []byte("hi"), Topic: new("t"), Id: new("1"), StartTime: new(uint64(5)),
		}),
	}
	payload := &livekit.UserPacket{Payload: []byte("hi"), Topic: new("t"), Id: new("1"), StartTime: new(uint64(5))}
	for name, tt := range map[string]struct {
		from     sender
		lossy    bool
		in, want *livekit.DataPacket
	}{
		"reliable": {ann, false, forged, &livekit.DataPacket{
			ParticipantIdentity: "ann", ParticipantSid: "PA_ann", Sequence: 7, DestinationIdentities: []string{"bob"},
			Value: user(&livekit.UserPacket{ParticipantIdentity: "ann", ParticipantSid: "PA_ann", Payload: payload.Payload, Topic: payload.Topic, Id: payload.Id, StartTime: payload.StartTime}),
		}},
		"lossy has no sequence": {ann, true, &livekit.DataPacket{Sequence: 7, Value: chunk()}, &livekit.DataPacket{
			Kind: livekit.DataPacket_LOSSY, ParticipantIdentity: "ann", ParticipantSid: "PA_ann", Value: chunk(),
		}},
		"hidden sender is omitted": {hidden, false, forged, &livekit.DataPacket{
			Sequence: 7, DestinationIdentities: []string{"bob"}, Value: user(payload),
		}},
		"agent writes what another said":        {agent, false, packet("bob", "PA_bob", &livekit.DataPacket{Value: text(false)}), onBehalf("ann", packet("bob", "PA_ann", &livekit.DataPacket{Value: text(true)}))},
		"agent chats for another":               {agent, false, packet("bob", "PA_bob", &livekit.DataPacket{Value: chat(false)}), onBehalf("ann", packet("bob", "PA_ann", &livekit.DataPacket{Value: chat(true)}))},
		"agent sends a file for another":        {agent, false, packet("bob", "PA_bob", &livekit.DataPacket{Value: file()}), packet("ann", "PA_ann", &livekit.DataPacket{Value: file()})},
		"agent sends a chunk for another":       {agent, false, packet("bob", "PA_bob", &livekit.DataPacket{Value: chunk()}), packet("ann", "PA_ann", &livekit.DataPacket{Value: chunk()})},
		"person writes for another":             {ann, false, packet("bob", "PA_bob", &livekit.DataPacket{Value: text(false)}), packet("ann", "PA_ann", &livekit.DataPacket{Value: text(false)})},
		"hidden agent writes what another said": {hiddenAgent, false, packet("bob", "PA_bob", &livekit.DataPacket{Value: text(false)}), onBehalf("", &livekit.DataPacket{ParticipantIdentity: "bob", Value: text(true)})},
		"hidden agent names itself":             {hiddenAgent, false, packet("ann", "PA_bob", &livekit.DataPacket{Value: text(false)}), &livekit.DataPacket{Value: text(false)}},
		"hidden agent names nobody":             {hiddenAgent, false, &livekit.DataPacket{Value: text(false)}, &livekit.DataPacket{Value: text(false)}},
		"hidden person writes for another":      {hidden, false, packet("bob", "PA_bob", &livekit.DataPacket{Value: text(false)}), &livekit.DataPacket{Value: text(false)}},
		"agent speaks for itself": {agent, false, &livekit.DataPacket{Value: chunk()}, &livekit.DataPacket{
			ParticipantIdentity: "ann", ParticipantSid: "PA_ann", Value: chunk(),
		}},
		"end-to-end encrypted": {
			ann, false,
			&livekit.DataPacket{ParticipantIdentity: "eve", Value: &livekit.DataPacket_EncryptedPacket{EncryptedPacket: &livekit.EncryptedPacket{Iv: []byte{1}, EncryptedValue: []byte{2}}}},
			&livekit.DataPacket{ParticipantIdentity: "ann", ParticipantSid: "PA_ann", Value: &livekit.DataPacket_EncryptedPacket{EncryptedPacket: &livekit.EncryptedPacket{Iv: []byte{1}, EncryptedValue: []byte{2}}}},
		},
	} {
		s, err := stamp(encode(t, tt.in), tt.from, !tt.lossy)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		got := new(livekit.DataPacket)
		if err := proto.Unmarshal(s.Packet, got); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if diff := cmp.Diff(tt.want, got, protocmp.Transform()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// Unknown fields added by a newer client, in the packet or in its value, are preserved.
func TestStampPreservesUnknownFields(t *testing.T) {
	extra := protowire.AppendTag(nil, 77, protowire.BytesType)
	extra = protowire.AppendString(extra, "from the future")
	user := protowire.AppendVarint(protowire.AppendTag(nil, 12, protowire.VarintType), 9)
	in := protowire.AppendTag(nil, 2, protowire.BytesType) // DataPacket.user
	in = append(protowire.AppendBytes(in, user), extra...)
	s, err := stamp(in, ann, true)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(s.Packet, extra) || !bytes.Contains(s.Packet, user) {
		t.Errorf("%x lacks %x or %x", s.Packet, extra, user)
	}
	// A value type that is entirely unknown to this node is also preserved.
	if s, err = stamp(extra, ann, true); err != nil || !bytes.Contains(s.Packet, extra) {
		t.Errorf("unknown value: %x, %v", s.Packet, err)
	}
}

func TestStampRefuses(t *testing.T) {
	two := encode(t, &livekit.DataPacket{Value: chunk()})
	two = append(two, encode(t, &livekit.DataPacket{Value: &livekit.DataPacket_Speaker{Speaker: &livekit.ActiveSpeakerUpdate{}}})...)
	for name, tt := range map[string]struct {
		in   []byte
		from sender
		want error
	}{
		"speakers":                    {encode(t, &livekit.DataPacket{Value: &livekit.DataPacket_Speaker{Speaker: &livekit.ActiveSpeakerUpdate{}}}), ann, errForbidden},
		"a transcription by a person": {encode(t, &livekit.DataPacket{Value: &livekit.DataPacket_Transcription{Transcription: &livekit.Transcription{TrackId: "TR_1"}}}), ann, errForbidden},
		"a transcription by an agent": {encode(t, &livekit.DataPacket{Value: &livekit.DataPacket_Transcription{Transcription: &livekit.Transcription{TrackId: "TR_1"}}}), sender{Agent: true}, nil},
		"a forged notice":             {encode(t, &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: new(livekit.TranscriptionTopic)}}}), sender{Hidden: true}, errForbidden},
		"two values":                  {two, ann, errMalformed},
		"too large":                   {make([]byte, maxPacketBytes+1), ann, errSize},
		"truncated":                   {[]byte{0x12, 9, 1}, ann, errMalformed},
		"invalid UTF-8":               {encode(t, &livekit.DataPacket{}, 0x2a, 1, 0xff), ann, errMalformed},
		"a number for an identity":    {[]byte{4 << 3, 1}, ann, errMalformed},
		"an empty packet":             {nil, ann, nil},
		"too many destinations":       {encode(t, &livekit.DataPacket{DestinationIdentities: make([]string, maxDestinations+1)}), ann, errSize},
	} {
		if _, err := stamp(tt.in, tt.from, true); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
	}
}

// A packet addressed to the sids of departed participants must not turn into a broadcast.
func TestAddressesOfOlderClients(t *testing.T) {
	s, err := stamp(encode(t, &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{
		DestinationSids: []string{"PA_gone"}, DestinationIdentities: []string{"bob"},
	}}}), ann, true)
	if err != nil {
		t.Fatal(err)
	}
	if !cmp.Equal(s.Sids, []string{"PA_gone"}) || !cmp.Equal(s.Identities, []string{"bob"}) {
		t.Errorf("%+v", s)
	}
}

// For any input, the stamped packet must decode, name the real sender, and be only slightly larger.
func FuzzStamp(f *testing.F) {
	f.Add(encode(f, &livekit.DataPacket{Value: chunk(), DestinationIdentities: []string{"bob"}, Sequence: 3}), true, false)
	f.Add(encode(f, &livekit.DataPacket{Value: &livekit.DataPacket_User{User: &livekit.UserPacket{
		Payload: []byte("x"), ParticipantIdentity: "eve", DestinationSids: []string{"PA_1"},
	}}}), false, true)
	f.Add(encode(f, &livekit.DataPacket{Value: &livekit.DataPacket_Metrics{Metrics: &livekit.MetricsBatch{}}}), true, true)
	f.Add([]byte{0x12, 0x02, 0x3b, 0x3c}, true, false)
	f.Fuzz(func(t *testing.T, raw []byte, reliable, agent bool) {
		from := ann
		from.Agent = agent
		before := bytes.Clone(raw)
		s, err := stamp(raw, from, reliable)
		if !bytes.Equal(raw, before) {
			t.Fatal("changed what was received")
		}
		if err != nil {
			return
		}
		p := new(livekit.DataPacket)
		if err := proto.Unmarshal(s.Packet, p); err != nil {
			t.Fatalf("%x made %x: %v", raw, s.Packet, err)
		}
		if p.ParticipantSid != "PA_ann" || !agent && p.ParticipantIdentity != "ann" {
			t.Fatalf("from %q %q", p.ParticipantIdentity, p.ParticipantSid)
		}
		if u := p.GetUser(); u != nil && (u.ParticipantIdentity != "ann" || u.ParticipantSid != "PA_ann") {
			t.Fatalf("user packet from %v", u)
		}
		if p.Sequence != s.Sequence || !reliable && p.Sequence != 0 || (p.Kind == livekit.DataPacket_LOSSY) == reliable {
			t.Fatalf("sequence %d, kind %v", p.Sequence, p.Kind)
		}
		if len(s.Packet) > len(raw)+len(p.DataStreamOnBehalfOfIdentity)+64 {
			t.Fatalf("%d bytes made %d", len(raw), len(s.Packet))
		}
	})
}
