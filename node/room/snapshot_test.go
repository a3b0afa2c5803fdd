package room

import (
	"log/slog"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
)

// A node drops messages for a room that it has not opened yet. Once it opens the room and requests a snapshot, it
// receives the data sent in the meantime, followed by all later data.
func TestDataSentBeforeTheOtherNodeOpenedTheRoom(t *testing.T) {
	l := newTestCluster(t, testEngine(t))
	defer l.close()
	lose := func() {
		l.network.mu.Lock()
		clear(l.network.queues)
		l.network.mu.Unlock()
	}
	send := func(sequence uint32) {
		_ = l.rooms["lyon"].call(func() {
			packet, err := proto.Marshal(&livekit.DataPacket{Sequence: sequence, Value: &livekit.DataPacket_User{User: new(livekit.UserPacket)}})
			if err != nil {
				t.Error(err)
			}
			l.rooms["lyon"].local["observer-lyon"].data.Publish(true, packet)
		})
	}
	// Close the room on node paris without notifying the other nodes.
	record := l.rooms["paris"].Record()
	env := l.rooms["paris"].env
	l.rooms["paris"].Close(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
	lose()
	send(1)
	_ = l.rooms["lyon"].call(func() {})
	lose()
	l.rooms["paris"] = New(env, record, slog.New(slog.DiscardHandler))
	l.settle()
	send(2)
	l.settle()
	if err := l.rooms["paris"].call(func() {
		paris := l.rooms["paris"]
		p := &Participant{localMember: localMember{info: paris.roster.Get("observer-lyon").Info}}
		p.join = new(signal.Join)
		sender := paris.data.NewClient(p, nil, new(rtc.Peer))
		sender.Open(true)
		defer sender.Close()
		if got := sender.LastSequence(); got != 2 {
			t.Errorf("paris has the data up to %d, want 2", got)
		}
	}); err != nil {
		t.Fatal(err)
	}
}
