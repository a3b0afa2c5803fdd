package meet

import (
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
)

const (
	// testerLimit is the number of connection tests that a meeting's invitees can run at a time.
	testerLimit = 100
	// testRoomTimeout covers a join over a slow path.
	testRoomTimeout = time.Minute
)

// testConnection returns a token with which an invitee can send video to a room beside the meeting's, and receive nothing.
func (s *Service) testConnection(c *call) (any, error) {
	if !s.writes.Take("test "+c.meeting.Id+c.source(), s.now()) {
		s.metrics.count(eventRateLimited)
		return nil, errRateLimited
	}
	claims := &auth.Claims{Identity: string(c.pass.Attendee), User: c.pass.User, Video: &auth.Grants{RoomJoin: true, Room: c.room() + "-test"}}
	claims.Video.SetPermission(&livekit.ParticipantPermission{CanPublish: true, CanPublishSources: []livekit.TrackSource{livekit.TrackSource_CAMERA}})
	room := &livekit.CreateRoomRequest{Name: claims.Video.Room, MaxParticipants: testerLimit, EmptyTimeout: uint32(testRoomTimeout.Seconds())}
	if _, err := s.deps.Call(c.ctx, "RoomService/CreateRoom", room); err != nil {
		return nil, err
	}
	token, err := s.sign(claims)
	return map[string]string{"token": token}, err
}
