package admission

import (
	"fmt"
	"net/http"
	"slices"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/room/quirks"
	"maille/node/signal"
)

// This file has the additional conditions for entering an end-to-end encrypted meeting.

// encryptedRoomLimit is MEMBER_LIMIT in the page's client/encryption/members.js, which gives the reason.
const encryptedRoomLimit = 200

var errEncryptedRoomFull = webapi.Fail(http.StatusConflict, "encrypted_full",
	fmt.Sprintf("an end-to-end encrypted meeting takes at most %d participants", encryptedRoomLimit))

// requireEncryption refuses a request to join that does not come from a page with encryption.
func requireEncryption(c *webapi.Call) error {
	var q struct{ Encrypted bool }
	if err := c.Decode(&q); err != nil || q.Encrypted || !directory.Encrypted(c.Meeting.Id) {
		return err
	}
	return webapi.Excluded(rights.Clients)
}

// requirePlace refuses a participant if the room is full. It admits them if the room does not answer, because a
// failing node must not keep everyone out. That, or concurrent joins, can exceed the limit; the participants beyond it
// then get no key until another leaves.
func (s *Service) requirePlace(c *webapi.Call, identity string) error {
	present, _ := s.opts.Rooms.Seated(c.Ctx, c.Here)
	others := slices.DeleteFunc(present, func(p webapi.Occupant) bool { return p.Identity == identity })
	if len(others) >= encryptedRoomLimit {
		return errEncryptedRoomFull
	}
	return nil
}

// checkEncryptingClient refuses SDKs, agents and WHIP clients.
func checkEncryptingClient(j *signal.Join, seated bool) error {
	if seated && j.Client.GetOtherSdks() == quirks.BuiltInPage {
		return nil
	}
	return &signal.Error{Status: http.StatusForbidden, Text: webapi.Excluded(rights.Clients).Error()}
}
