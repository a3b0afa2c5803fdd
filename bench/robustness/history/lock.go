package history

import "strings"

// connectTime is the longest that a session takes to connect its media on a healthy network, and to be known elsewhere.
const connectTime = Second

// lockWindow returns the times between which the lock took effect. A call that has failed may have done it.
func (c *checker) lockWindow() (from, until Time) {
	from = Forever
	for _, call := range c.events[Call] {
		if call.Key == Locked {
			from = min(from, call.Since)
		}
	}
	return from, c.first(Call, func(call Event) bool { return call.Key == Locked && call.Error == "" }).At
}

// established reports whether the session that a Joined event starts had connected undisturbed by the given time.
func (c *checker) established(joined Event, by Time) bool {
	return joined.At+connectTime <= by && !c.disrupted(joined.At, joined.At+connectTime)
}

// lockedOut reports whether the lock may have come before a page was in the meeting.
func (c *checker) lockedOut(closed Event) bool {
	joined := c.first(Joined, ofPage(closed.Page))
	_, acknowledged := c.lockWindow()
	return c.has(Call, func(call Event) bool {
		if call.Key != Locked || call.Since > min(acknowledged, closed.At) {
			return false
		}
		connected := c.has(Joined, func(j Event) bool { return j.Page == closed.Page && c.established(j, call.Since) })
		return call.Since <= joined.At+transitTime ||
			!connected && closed.Reason == Refused && c.disrupted(call.Since, call.At)
	})
}

// checkLock compares a node's answers to those who ask to join again with where they were at the lock.
func (c *checker) checkLock(s Event) {
	from, until := c.lockWindow()
	if s.Entries[Locked] != "true" || until == Forever {
		return
	}
	for key, answer := range s.Entries {
		identity, isUser := strings.CutPrefix(key, "user/")
		if !isUser || !strings.HasPrefix(identity, "guest-") {
			continue
		}
		var last Event // the identity's last session before the lock
		present := false
		for _, j := range c.events[Joined] {
			if j.Identity == identity && j.Since <= until {
				last, present = j, present || c.established(j, from) && c.first(Closed, ofPage(j.Page)).At > until
			}
		}
		left := c.first(Webhook, func(w Event) bool { return w.Name == "participant_left" && w.Sid == last.Sid })
		absent := left.Reason == "CLIENT_INITIATED" && left.At+transitTime < from && c.established(last, left.At) &&
			!c.disrupted(last.At, left.At+transitTime)
		switch {
		case present && c.applies(Lock, "") && answer == "locked":
			c.violated(Lock, "%s was present at the lock of %d, but %s answers %q", identity, from, s.Node, answer)
		case absent && c.applies(Lock, "") && answer != "locked" && answer != "removed":
			c.violated(Lock, "%s had left before the lock of %d, but %s answers %q", identity, from, s.Node, answer)
		}
	}
}
