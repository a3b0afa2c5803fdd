package history

import (
	"maps"
	"slices"
)

const (
	// RegistrationTimeout is how long after the last fault a SIP line may be unreachable.
	RegistrationTimeout = 20 * Second
	// departureTimeout is the default of room.departure_timeout_s.
	departureTimeout = 20 * Second
	// closingMargin is how much later a room may close: 15 s in which a session whose leave message was lost can
	// resume, and 15 s for an election, the nodes' reports and the webhook.
	closingMargin = 30 * Second
)

// CheckOutside checks the cluster's effects on the outside world, in a history that ends after everyone has left.
func CheckOutside(events []Event) Report {
	c := newChecker(events)
	c.countActivity()
	c.checkProcesses()
	c.checkLine()
	c.checkClosing()
	return c.Report
}

// Healed returns when the last fault that ends has ended.
func Healed(events []Event) (at Time) {
	for _, e := range events {
		if e.Kind == Fault && e.Until != Forever {
			at = max(at, e.Until)
		}
	}
	return at
}

func (c *checker) checkLine() {
	for _, e := range c.events[Registration] {
		c.checked(Line)
		if len(e.Claimants) != 1 || !slices.Contains(e.Contacts, e.Claimants[0]) {
			c.violated(Line, "at %d a call would reach %v, and maille_phone_registered is 1 on %v",
				e.At, e.Contacts, e.Claimants)
		}
	}
}

// checkClosing counts from the last departure, or from the end of the last fault if that is later.
func (c *checker) checkClosing() {
	entered, left := make(map[string]Time), make(map[string]Time)
	for _, e := range slices.Concat(c.events[Joined], c.events[Resumed]) {
		entered[e.Room] = max(entered[e.Room], e.At)
	}
	for _, e := range c.events[Closed] {
		left[e.Room] = max(left[e.Room], e.At)
	}
	for _, room := range slices.Sorted(maps.Keys(entered)) {
		finished := c.first(Webhook, func(e Event) bool {
			return e.Name == "room_finished" && e.Room == room && e.At > entered[room]
		})
		deadline := max(left[room], Healed(c.events[Fault])) + departureTimeout + closingMargin
		c.checked(Closing)
		if finished.At == Forever {
			c.violated(Closing, "room %s was left at %d, and has no room_finished", room, left[room])
		} else if finished.At > deadline {
			c.violated(Closing, "room %s was left at %d, and finished at %d, after %d",
				room, left[room], finished.At, deadline)
		}
	}
}
