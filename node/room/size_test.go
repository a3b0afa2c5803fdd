package room

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A client learns of all participants of a very large roster, in messages that an entry node can receive.
func TestJoinResponseFitsInAMessage(t *testing.T) {
	s, long := newTestRoom(t), strings.Repeat("m", 60<<10)
	const others = 52
	_ = s.room.call(func() {
		for i := range others {
			s.room.reportMember(&roster.Member{Member: &roompb.Member{Info: &livekit.ParticipantInfo{
				Sid: fmt.Sprint("PA_", i), Identity: fmt.Sprintf("large-%02d", i), Metadata: long, Attributes: map[string]string{"avatar": long},
			}}})
		}
		if s.room.spaceFor("one more", "", long, nil) || !s.room.spaceFor("ordinary", "Ann", "{}", nil) {
			t.Error("a full roster must accept small participants, and only those")
		}
	})
	ann := s.join("ann")
	if size := proto.Size(ann.await(t, "join", isJoin)); size > 4<<20 {
		t.Fatalf("the JoinResponse has %d bytes", size)
	}
	ann.await(t, "the last participant", isUpdateOf(fmt.Sprint("large-", others-1), livekit.ParticipantInfo_JOINING))
}
