package history

import "testing"

func TestCheckOutside(t *testing.T) {
	finished := func(at Time) Event { return Event{At: at, Kind: Webhook, Name: "room_finished", Room: "main"} }
	line := func(contacts, claimants []string) []Event {
		return []Event{finished(30 * Second), {Kind: Registration, Contacts: contacts, Claimants: claimants}}
	}
	n1, n2, both := []string{"n1"}, []string{"n2"}, []string{"n1", "n2"}
	for _, tt := range []struct {
		name   string
		events []Event
		want   Invariant
	}{
		{"the room stays open", nil, Closing},
		{"only an earlier room has finished", []Event{finished(Second)}, Closing},
		{"the room closes late", []Event{finished(70 * Second)}, Closing},
		{"a fault delays it", []Event{{Kind: Fault, Until: 30 * Second}, finished(70 * Second)}, ""},
		{"a wrong clock excuses nothing", []Event{{Kind: Fault, Until: Forever}, finished(70 * Second)}, Closing},
		{"the line works", line(n1, n1), ""},
		{"a crash has left a second contact", line(both, n1), ""},
		{"the registrar has no contact", line(nil, n1), Line},
		{"another node claims the line", line(n1, n2), Line},
		{"two nodes claim it", line(both, both), Line},
		{"no node claims it", line(n1, nil), Line},
	} {
		visit := []Event{{At: 5 * Second, Kind: Joined, Room: "main"}, {At: 10 * Second, Kind: Closed, Room: "main"}}
		got := CheckOutside(append(visit, tt.events...)).Violations
		if len(got) > 1 || append(got, Violation{})[0].Invariant != tt.want {
			t.Errorf("%s: got %v, want %q", tt.name, got, tt.want)
		}
	}
}
