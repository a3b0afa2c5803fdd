package admission

import (
	"testing"

	"maille/node/meet/rights"
)

func TestGuestsCannotCrowdOutUsers(t *testing.T) {
	if hasPlace(rights.Guest, guestLimit, 0) || !hasPlace(rights.User, guestLimit, 0) ||
		hasPlace(rights.User, userLimit, 0) {
		t.Error("the places above guestLimit should be for users only, and limited")
	}
}
