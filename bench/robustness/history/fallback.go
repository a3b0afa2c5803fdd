package history

import "slices"

const (
	// stallTime is how long a page must have tried to connect its media for all nodes to know of the failure.
	stallTime = 5 * Second
	// fallbackTime is the longest that a page stays without media: 15 s for its transport to fail, 17 s for the SDK's
	// attempt to resume, and a few seconds to rejoin.
	fallbackTime = 40 * Second
)

func (c *checker) checkFallback() {
	for _, f := range c.events[Fault] {
		if f.Name == Blocked {
			c.checkNextAttempts(f)
			c.checkFallbackCompletes(f)
		}
	}
}

// checkNextAttempts checks that a client which has waited for a blocked node is not sent to it again.
func (c *checker) checkNextAttempts(block Event) {
	attempts := slices.Concat(c.events[Joined], c.events[Resumed])
	for _, failed := range attempts {
		known := failed.At + stallTime
		cutShort := func(e Event) bool { return e.Page == failed.Page && failed.At <= e.At && e.At < known }
		if failed.Node != block.Node || failed.At < block.At || c.has(Interrupted, cutShort) || c.has(Closed, cutShort) {
			continue
		}
		for _, next := range attempts {
			if next.Identity != failed.Identity || next.Room != failed.Room || next.At < known || next.At > block.Until {
				continue
			}
			if next.Node != block.Node {
				c.checked(Fallback)
			} else if c.applies(Fallback, c.besides(block, failed.At, next.At)) {
				c.violated(Fallback, "%s had no media on %s from %d, and was sent there again at %d", next.Page, block.Node, failed.At, next.At)
			}
		}
	}
}

// checkFallbackCompletes checks that the pages are connected while the node is still blocked.
func (c *checker) checkFallbackCompletes(block Event) {
	for _, s := range c.events[Sampled] {
		from := s.At - fallbackTime
		moved := func(call Event) bool {
			return call.Name == "MoveParticipant" && call.Identity == s.Identity && call.At > from
		}
		switch {
		case from < block.At || s.At > block.Until || from < c.first(Opened, ofPage(s.Page)).At || c.has(Call, moved):
		case s.Error == "":
			c.checked(Fallback)
		case c.applies(Fallback, c.besides(block, from, s.At)):
			c.violated(Fallback, "%s is on %s at %d, while %s is blocked: %s", s.Page, s.Node, s.At, block.Node, s.Error)
		}
	}
}

// besides returns an exemption if another fault between from and to can have hidden a failure or removed the alternatives.
func (c *checker) besides(block Event, from, to Time) string {
	if c.has(Fault, func(f Event) bool {
		return f.Name != Skewed && (f.Name != Blocked || f.Node != block.Node) && f.At <= to && from <= f.Until+relinkTime
	}) {
		return "another fault"
	}
	return ""
}
