package history

// checkSessionHistory checks that each node still reports the ended sessions that it has served, unless it has crashed
// since or has been removed.
func (c *checker) checkSessionHistory() {
	for _, recorded := range c.events[Recorded] {
		for _, ended := range c.events[Ended] {
			joined := c.first(Joined, ofSession(ended.Sid))
			if joined.At == Forever {
				continue
			}
			exemption := ""
			found := recorded.Entries[ended.Sid+"@"+joined.Node] == joined.Identity
			if !found && c.lostHistory(joined.Node, joined.Since) {
				exemption = "node lost"
			}
			if c.applies(Sessions, exemption) && !found {
				c.violated(Sessions, "%s lacks session %s of %s on %s %s", recorded.Node, ended.Sid, joined.Page, joined.Node, recorded.Error)
			}
		}
	}
}

func (c *checker) lostHistory(node string, since Time) bool {
	return c.has(Fault, func(f Event) bool { return f.Name == Down && f.Node == node && f.At >= since }) ||
		!c.has(Listing, func(l Event) bool { return l.Node == node })
}
