package admission

import (
	"crypto/rand"
	"io"
	"time"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
)

const (
	// testerLimit is the number of connection tests that a meeting's invitees can run at a time.
	testerLimit = 100
	// testRoomTimeout covers a join over a slow path.
	testRoomTimeout = time.Minute
	// downloadSize takes 4 s at 1 Mbit/s, in bytes.
	downloadSize = 512 << 10
)

// testConnection returns a token with which an invitee can send video to a room beside the meeting's, and receive
// nothing.
func (s *Service) testConnection(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Test(c); err != nil {
		return nil, err
	}
	grants := &auth.Grants{RoomJoin: true, Room: directory.TestRoom(c.Room)}
	grants.SetPermission(&livekit.ParticipantPermission{
		CanPublish: true, CanPublishSources: []livekit.TrackSource{livekit.TrackSource_CAMERA},
	})
	room := &livekit.CreateRoomRequest{
		Name: grants.Room, MaxParticipants: testerLimit, EmptyTimeout: uint32(testRoomTimeout.Seconds()),
	}
	if _, err := api.CreateRoom.Call(c.Ctx, s.opts.Rooms.Call, room); err != nil {
		return nil, err
	}
	token, err := s.sign(&auth.Claims{Identity: string(c.Pass.Attendee), User: c.Pass.User, Video: grants})
	return map[string]string{"token": token}, err
}

// testDownload sends bytes that no proxy can compress, for the page to estimate its downlink.
func (s *Service) testDownload(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Test(c); err != nil {
		return nil, err
	}
	c.W.Header().Set("Content-Type", "application/octet-stream")
	_, _ = io.CopyN(c.W, rand.Reader, downloadSize) // the page stops reading after a few seconds
	return webapi.Written, nil
}
