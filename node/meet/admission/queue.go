package admission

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

// HasPlace reports whether a waiting room accepts a newcomer, whose source already has some of the places taken.
func HasPlace(kind Role, taken, bySource int) bool {
	limit, perSource := guestLimit, sourceLimit
	if kind == User {
		limit = userLimit
	}
	if taken >= crowdedSize {
		perSource = crowdedSourceLimit
	}
	return taken < limit && bySource < perSource
}
