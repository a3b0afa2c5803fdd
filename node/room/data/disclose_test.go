package data

import (
	"errors"
	"testing"
	"time"

	"maille/node/room/delivery"
	"maille/node/room/media"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// writer is a participant who may publish data.
type writer struct{ media.Participant }

func (writer) Info() *livekit.ParticipantInfo {
	return &livekit.ParticipantInfo{Identity: "ann", Sid: "PA_ann", Permission: &livekit.ParticipantPermission{CanPublishData: true}}
}

// A replay has only the stored packet, and asks mayReceive as live delivery does.
func TestReplayKeepsTheRecipientsOfASid(t *testing.T) {
	members := roster.New()
	bob := &roompb.Member{Info: &livekit.ParticipantInfo{Identity: "bob", Sid: "PA_bob"}, Version: 1, JoinedNs: 1}
	if _, err := members.Snapshot("lyon", &roompb.Roster{Version: 1, Members: []*roompb.Member{bob}}); err != nil {
		t.Fatal(err)
	}
	sendTo := func(sid string) (*roompb.Data, error) {
		user := &livekit.DataPacket_User{User: &livekit.UserPacket{DestinationSids: []string{sid}}}
		return (&Client{hub: &Hub{roster: members}, p: writer{}}).accept(true, encode(t, &livekit.DataPacket{Value: user}), false)
	}
	if _, err := sendTo("PA_gone"); !errors.Is(err, errNoRecipients) {
		t.Errorf("a packet for a departed session: %v", err)
	}
	d, err := sendTo("PA_bob")
	if err != nil {
		t.Fatal(err)
	}
	log, sent := delivery.NewLog(1), time.Unix(1000, 0)
	for _, tt := range []struct {
		identity, sid string
		joined        time.Duration
		want          bool
	}{
		{"bob", "PA_bob", -time.Second, true},
		{"eve", "PA_eve", -time.Second, false},
		{"bob", "PA_later", time.Second, false},
	} {
		r := recipient{session: log.Join(tt.sid, sent.Add(tt.joined))}
		info := &livekit.ParticipantInfo{Identity: tt.identity, Sid: tt.sid}
		if got := r.mayReceive(info, d, sent, nil); got != tt.want {
			t.Errorf("%s receives it: %t", tt.sid, got)
		}
	}
}
