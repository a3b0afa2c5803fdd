package data

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

func TestOnlyASeatedParticipantsNoteToOneReaderIsExempt(t *testing.T) {
	type info = livekit.ParticipantInfo
	type packet = livekit.DataPacket
	for name, change := range map[string]func(*info, *packet){
		"":                  func(*info, *packet) {},
		"without a seat":    func(p *info, _ *packet) { p.Attributes = nil },
		"a self-made seat":  func(p *info, _ *packet) { p.Permission.CanUpdateMetadata = true },
		"to everyone":       func(_ *info, d *packet) { d.DestinationIdentities = nil },
		"to two readers":    func(_ *info, d *packet) { d.GetUser().DestinationSids = []string{"PA_1"} },
		"on another topic":  func(_ *info, d *packet) { d.GetUser().Topic = new("lk-chat-topic") },
		"too large":         func(_ *info, d *packet) { d.GetUser().Payload = make([]byte, maxNoteBytes) },
		"a numbered packet": func(_ *info, d *packet) { d.Sequence = 1 },
	} {
		sender := &info{
			Attributes: map[string]string{livekit.SeatAttribute: "seat"}, Permission: new(livekit.ParticipantPermission),
		}
		d := &packet{
			DestinationIdentities: []string{"bob"},
			Value:                 &livekit.DataPacket_User{User: &livekit.UserPacket{Topic: new(livekit.ChatNoteTopic)}},
		}
		change(sender, d)
		raw, err := proto.Marshal(d)
		if got := isChatNote(sender, raw); err != nil || got != (name == "") {
			t.Errorf("%q: exempt: %t, %v", name, got, err)
		}
	}
}
