package bwe

import "time"

// minWindow tracks the minimum over the last 20 to 30 seconds. That is long enough to include a moment without
// queueing, and short enough to adapt to route changes and clock drift.
type minWindow struct {
	slots     [3]int64
	slotStart int64
	started   bool
}

const minSlot = int64(10 * time.Second)

func (m *minWindow) add(now, v int64) (minimum int64) {
	if !m.started {
		m.started, m.slotStart, m.slots = true, now, [3]int64{v, v, v}
	}
	if now-m.slotStart > minSlot {
		m.slots = [3]int64{m.slots[1], m.slots[2], v}
		m.slotStart = now
	}
	m.slots[2] = min(m.slots[2], v)
	return m.minimum()
}

func (m *minWindow) minimum() int64 { return min(m.slots[0], m.slots[1], m.slots[2]) }

// rateMeter measures a rate. Samples may be added out of order.
type rateMeter struct {
	slots   [rateSlots + 1]float64 // the newest slot is still filling
	newest  int64                  // number of the newest slot
	started bool
}

const (
	rateSlots   = 10
	rateSlot    = int64(20 * time.Millisecond)
	recentSlots = 4
)

func (m *rateMeter) slot(n int64) *float64 {
	const size = int64(rateSlots + 1)
	return &m.slots[(n%size+size)%size]
}

func (m *rateMeter) add(at int64, size int) {
	n := at / rateSlot
	if !m.started || n-m.newest > rateSlots {
		m.started, m.newest = true, n
		clear(m.slots[:])
	}
	for m.newest < n {
		m.newest++
		*m.slot(m.newest) = 0
	}
	if m.newest-n <= rateSlots {
		*m.slot(n) += float64(size)
	}
}

// mean returns the rate over the last 200 ms, in units per second.
func (m *rateMeter) mean() float64 { return m.over(rateSlots) }

// filling returns what the newest slot will add to mean, which leaves it out until it is complete.
func (m *rateMeter) filling() float64 { return *m.slot(m.newest) / (float64(rateSlots*rateSlot) / 1e9) }

// recent returns the rate over the last 80 ms. While there is a queue, this equals the capacity of the path.
func (m *rateMeter) recent() float64 { return m.over(recentSlots) }

func (m *rateMeter) over(slots int64) float64 {
	sum := 0.0
	for i := int64(1); i <= slots; i++ {
		sum += *m.slot(m.newest - i)
	}
	return sum / (float64(slots*rateSlot) / 1e9)
}
