package rtpio

import "time"

const (
	// A loop starts to tick when the node reads and sends more than startTickRate packets per second, which is two or three
	// small meetings, and stops below stopTickRate. From there on, waking up costs more than the packets themselves.
	startTickRate, stopTickRate = 3000, 2000
	paceInterval                = int64(100 * time.Millisecond)
	// tick is the interval between the turns of a busy loop. With several loops, a packet can wait for one tick to be
	// read and for another to be forwarded, so they use sharedTick.
	tick, sharedTick = int64(4 * time.Millisecond), int64(3 * time.Millisecond)
)

// pace decides whether a loop reacts to each packet or runs on a tick. It does no I/O and reads no clock.
type pace struct {
	ticking bool
	next    int64 // when the next tick is due
	beatAt  int64 // when the next beat of the relay.Cadence is due, on every second tick
	since   int64 // start of the interval in which packets are counted
	packets int64
}

// isBeat reports whether a turn that starts at the given time is a beat.
func (p *pace) isBeat(start int64) bool { return !p.ticking || start >= p.beatAt }

// turn records a turn that started at the given time, while the given number of loops was active.
func (p *pace) turn(start int64, packets, active int) {
	interval := tick
	if active > 1 {
		interval = sharedTick
	}
	if p.isBeat(start) {
		p.beatAt = start + 2*interval
	}
	p.next = min(start+interval, p.beatAt)
	p.packets += int64(packets * active) // the loops have equal shares
	if passed := start - p.since; passed >= paceInterval {
		rate := p.packets * int64(time.Second) / passed
		p.ticking = rate > startTickRate || p.ticking && rate >= stopTickRate
		p.since, p.packets = start, 0
	}
}
