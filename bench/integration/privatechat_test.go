package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"maille/proto/livekit"
)

// However a client addresses a packet, its reader must see that it is private.
func TestPrivatePacketsNameTheirReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newMessageFixture(Start(t, 11901, 20*time.Millisecond, "paris", "lyon"))
		bob := k.clients["bob"]
		for _, u := range []*livekit.UserPacket{
			{DestinationIdentities: []string{"bob"}},
			{DestinationSids: []string{bob.Join().Participant.Sid}},
			{},
		} {
			check(t, k.clients["ann"].SendPacket(true, &livekit.DataPacket{Value: &livekit.DataPacket_User{User: u}}))
		}
		bob.Wait("the packets", func() bool { return len(bob.Data()) == 3 })
		var got [][]string
		for _, p := range bob.Data() {
			got = append(got, p.DestinationIdentities)
		}
		if diff := cmp.Diff([][]string{{"bob"}, {"bob"}, nil}, got); diff != "" {
			t.Errorf("readers (-want +got):\n%s", diff)
		}
	})
}

func TestPrivateMessagesCanBeTurnedOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 11902, 20*time.Millisecond, "paris", "lyon")
		k := newMessageFixture(c)
		turn := func(off string) {
			c.adminOf("paris", "standup").do("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{
				Room: "standup", Identity: "ann", Attributes: map[string]string{livekit.PrivateChatOffAttribute: off},
			}, new(livekit.ParticipantInfo))
		}
		message := func(id string, to ...string) []*livekit.DataPacket {
			return stream(textHeader(id, livekit.ChatTopic, nil, 1), []byte("x"), to...)
		}
		turn("true")
		for _, p := range message("forbidden", "bob") {
			k.sendDropped("ann", p)
		}
		for _, p := range message("public") {
			k.send("ann", p)
		}
		k.send("ann", &livekit.DataPacket{
			DestinationIdentities: []string{"bob"},
			Value:                 &livekit.DataPacket_RpcAck{RpcAck: &livekit.RpcAck{RequestId: "1"}},
		}, "bob")
		k.check()
		turn("")
		for _, p := range message("allowed", "bob") {
			k.send("ann", p, "bob")
		}
		k.check()
	})
}
