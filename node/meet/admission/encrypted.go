package admission

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"maille/node/auth"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/node/web"
	"maille/proto/livekit"
)

// This file has the additional conditions for entering an end-to-end encrypted meeting.

// encryptedRoomLimit is MEMBER_LIMIT in the page's client/encryption/members.js, which gives the reason.
const encryptedRoomLimit = 200

var errEncryptedRoomFull = webapi.Fail(http.StatusConflict, "encrypted_full",
	fmt.Sprintf("an end-to-end encrypted meeting takes at most %d participants", encryptedRoomLimit))

// errOtherVersion has the code for which pages tell the user to reload.
var errOtherVersion = webapi.Fail(http.StatusConflict, "encryption_unavailable",
	"this page has another version of the encryption protocol; reload it")

// encryptionRequest is the part of a request to join that describes the page's encryption.
type encryptionRequest struct {
	Encrypted  bool
	KeyVersion livekit.KeyEnvelope_Version `json:"key_version"`
	Returning  bool                        // the page may then still share a key with others of its version
}

// requireEncryption refuses a request to join that does not come from a page with this version of encryption.
func requireEncryption(c *webapi.Call) error {
	var q encryptionRequest
	switch err := c.Decode(&q); {
	case err != nil || !directory.Encrypted(c.Meeting.Id):
		return err
	case !q.Encrypted:
		return webapi.Excluded(rights.Clients)
	case q.KeyVersion != livekit.KeyEnvelope_CURRENT && !q.Returning:
		return errOtherVersion
	}
	return nil
}

// seatEncrypting marks a token for an encrypted meeting, or refuses the participant if the room is full. It admits them
// if the room does not answer, because a failing node must not keep everyone out. That, or concurrent joins, can exceed
// the limit; the participants beyond it then get no key until another leaves.
func (s *Service) seatEncrypting(c *webapi.Call, claims *auth.Claims) error {
	var q encryptionRequest
	if err := c.Decode(&q); err != nil {
		return err
	}
	present, _ := s.opts.Rooms.Seated(c.Ctx, c.Here)
	others := slices.DeleteFunc(present, func(p webapi.Occupant) bool { return p.Identity == claims.Identity })
	if len(others) >= encryptedRoomLimit {
		return errEncryptedRoomFull
	}
	claims.Attributes[livekit.EncryptedAttribute] = "true"
	if q.KeyVersion != livekit.KeyEnvelope_CURRENT {
		return nil
	}
	claims.Attributes[livekit.KeyVersionAttribute] = strconv.Itoa(int(q.KeyVersion))
	if slices.ContainsFunc(others, func(p webapi.Occupant) bool { return p.Attributes[livekit.KeyVersionAttribute] == "" }) {
		s.askToReload(c)
	}
	return nil
}

// askToReload addresses the pages of v1.4.0, which cannot tell that a newcomer has another version. They show it as a
// message to all groups. Later pages ignore it.
func (s *Service) askToReload(c *webapi.Call) {
	text := web.LanguageOf(c.Pass.Language).Text("reloadEncrypted")
	notice := map[string]any{"id": "reload", "reload": true, "from": c.Meeting.Title, "text": text}
	_ = s.opts.Rooms.Send(c.Ctx, []string{c.Here}, livekit.GroupsTopic, notice) // the newcomer's page names them too
}

// checkEncryptingClient refuses SDKs, agents and WHIP clients.
func checkEncryptingClient(j *signal.Join, seated bool) error {
	if seated && j.Client.GetOtherSdks() == quirks.BuiltInPage {
		return nil
	}
	return &signal.Error{Status: http.StatusForbidden, Text: webapi.Excluded(rights.Clients).Error()}
}
