package data

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

func TestStampOwnsTheServersFields(t *testing.T) {
	type names struct{ identity, onBehalfOf, actual string }
	agent, hiddenAgent := sender{Identity: "ann", Agent: true}, sender{Identity: "ann", Agent: true, Hidden: true}
	text := &livekit.DataPacket{Value: &livekit.DataPacket_StreamHeader{StreamHeader: &livekit.DataStream_Header{
		ContentHeader: &livekit.DataStream_Header_TextHeader{TextHeader: new(livekit.DataStream_TextHeader)},
	}}}
	encrypted := &livekit.DataPacket{Value: &livekit.DataPacket_EncryptedPacket{EncryptedPacket: new(livekit.EncryptedPacket)}}
	for name, tt := range map[string]struct {
		from     sender
		packet   *livekit.DataPacket
		in, want names
	}{
		"participant":              {ann, text, names{"bob", "bob", "bob"}, names{"ann", "", ""}},
		"participant, encrypted":   {ann, encrypted, names{"", "bob", "bob"}, names{"ann", "", ""}},
		"participant, future type": {ann, new(livekit.DataPacket), names{"", "bob", "bob"}, names{"ann", "", ""}},
		"agent":                    {agent, text, names{"bob", "cleo", "eve"}, names{"bob", "bob", "ann"}},
		"agent, by the new field":  {agent, text, names{"", "bob", "eve"}, names{"bob", "bob", "ann"}},
		"agent, encrypted":         {agent, encrypted, names{"bob", "", ""}, names{"ann", "bob", "ann"}},
		"agent, chunk":             {agent, &livekit.DataPacket{Value: chunk()}, names{"", "bob", "eve"}, names{"ann", "", ""}},
		"agent for itself":         {agent, text, names{"ann", "bob", "eve"}, names{"ann", "", ""}},
		"hidden agent":             {hiddenAgent, text, names{"bob", "", "ann"}, names{"bob", "bob", ""}},
	} {
		p := proto.CloneOf(tt.packet)
		p.ParticipantIdentity, p.DataStreamOnBehalfOfIdentity, p.DataStreamActualSenderIdentity = tt.in.identity, tt.in.onBehalfOf, tt.in.actual
		p.Metadata = map[string][]byte{"trusted": {1}}
		s, err := stamp(encode(t, p), tt.from, true)
		if err == nil {
			err = proto.Unmarshal(s.Packet, p)
		}
		got := names{p.ParticipantIdentity, p.DataStreamOnBehalfOfIdentity, p.DataStreamActualSenderIdentity}
		if err != nil || got != tt.want || len(p.Metadata) > 0 {
			t.Errorf("%s: %q with the metadata %v (%v), want %q", name, got, p.Metadata, err, tt.want)
		}
	}
	text.ParticipantIdentity = strings.Repeat("x", maxPacketBytes/2+1)
	if _, err := stamp(encode(t, text), agent, true); !errors.Is(err, errMalformed) {
		t.Errorf("an identity that does not fit twice: %v", err)
	}
}
