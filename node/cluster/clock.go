package cluster

import "time"

// Now returns this node's time. Use it for timestamps that other nodes see, so that simulations can skew it.
func (c *Cluster) Now() time.Time { return time.Now().Add(c.offset) }

// AgreedNow is like Now, but follows the clocks of most nodes if this node's differs. Use it for expiry times that one
// node sets and another checks. It can jump, so do not use it to measure durations.
func (c *Cluster) AgreedNow() time.Time { return c.Now().Add(time.Duration(c.correction.Load())) }

// CorrectClock sets the difference between AgreedNow and Now.
func (c *Cluster) CorrectClock(by time.Duration) { c.correction.Store(int64(by)) }

// ClockAhead returns how far a node's Now was ahead of this node's when their link last measured it. The result
// outlasts the link, but not a restart of this node.
func (c *Cluster) ClockAhead(node string) (offset time.Duration, known bool) {
	if node == c.self {
		return 0, true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	offset, known = c.clocks[node]
	return offset, known
}

// SetClockAhead records a measurement for ClockAhead.
func (c *Cluster) SetClockAhead(node string, offset time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clocks[node] = offset
}
