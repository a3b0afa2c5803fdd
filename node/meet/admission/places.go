package admission

import "maille/node/meet/rights"

// The limits of one waiting room. A source is an IP address, a signed-in user or a phone number.
const (
	// sourceLimit fits a whole meeting behind one NAT. Further guests get a place as the first ones are admitted.
	sourceLimit = 200
	// From crowdedSize on, a source gets crowdedSourceLimit places, so filling the room takes about 100 addresses.
	crowdedSize        = 250
	crowdedSourceLimit = 2
	guestLimit         = 450
	// userLimit leaves places that only signed-in users can take.
	userLimit = 500
)

// hasPlace reports whether a waiting room accepts a newcomer, whose source already has some of the places taken.
func hasPlace(kind rights.Role, taken, bySource int) bool {
	limit, perSource := guestLimit, sourceLimit
	if kind == rights.User {
		limit = userLimit
	}
	if taken >= crowdedSize {
		perSource = crowdedSourceLimit
	}
	return taken < limit && bySource < perSource
}
