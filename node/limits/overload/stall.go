package overload

import "time"

// stallHold is how long a stall stays visible. It exceeds the interval at which rooms read it.
const stallHold = 500 * time.Millisecond

// StallMeter tracks pauses of the whole process, such as those that a CPU quota causes. They freeze media, but a node
// that catches up after each one has no standing queue, and sheds nothing. The zero value is ready to use.
type StallMeter struct {
	longest time.Duration
	at      time.Time
}

// Add takes the times at which a timer was due and was handled, and returns the longest recent delay.
func (m *StallMeter) Add(due, now time.Time) time.Duration {
	if late := now.Sub(due); late >= m.longest || now.Sub(m.at) > stallHold {
		m.longest, m.at = late, now
	}
	return m.longest
}

// SetStall publishes the result of a StallMeter.
func (g *Gate) SetStall(d time.Duration) { g.stall.Store(int64(d)) }

// Stall returns the longest recent pause of the process.
func (g *Gate) Stall() time.Duration {
	if g == nil {
		return 0
	}
	return time.Duration(g.stall.Load())
}
