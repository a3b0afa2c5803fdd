package credentials

import (
	"fmt"
	"testing"

	"maille/proto/livekit"
)

func TestSeatCarriesTheLastingPseudonym(t *testing.T) {
	for person, want := range map[string]string{"": "guest-now", "now": "guest-now", "first": "guest-first"} {
		attributes := Seat{Attendee: "guest-now", Round: 2, AdmittedMs: 3, Person: person}.Attributes()
		if seat, ok := SeatOf(attributes); !ok || seat.Attendee != "guest-now" || string(seat.LastingAttendee()) != want {
			t.Errorf("with the pseudonym %q, the seat is %+v", person, seat)
		}
		var old Seat
		_, err := fmt.Sscanf(attributes[livekit.SeatAttribute], "%s %d %d", &old.Attendee, &old.Round, &old.AdmittedMs)
		if err != nil || old != (Seat{Attendee: "guest-now", Round: 2, AdmittedMs: 3}) {
			t.Errorf("with the pseudonym %q, v1.4.0 reads %+v, %v", person, old, err)
		}
	}
}
