package bwe

import "maille/relay/twcc"

// outageSpan is how long a path must lose every packet to count as down, in nanoseconds. A policer
// or a full queue lets a packet through more often, at any rate that carries video.
const outageSpan = 500e6

// lossRun holds consecutive lost packets until the next one that arrived shows whether the path was
// down. Loss in an outage, such as a Wi-Fi handover, says nothing about the capacity afterwards.
type lossRun struct {
	packets int
	began   int64 // when the first one was sent
}

func (r *lossRun) add(p twcc.Packet) {
	if r.packets == 0 {
		r.began = p.Sent
	}
	r.packets++
}

// end returns how many packets count as lost, given the packet that arrived after them.
func (r *lossRun) end(next twcc.Packet) (lost int) {
	if next.Sent-r.began < outageSpan {
		lost = r.packets
	}
	*r = lossRun{}
	return lost
}

// suspended is the estimate from before a client stopped reporting. The zero value is for a client
// that reports.
type suspended struct{ cap, capacity float64 }

// backOff lowers the cap of a client that has stopped reporting.
func (s *Sender) backOff() {
	e := &s.estimate
	if !s.Silent() {
		s.suspended = suspended{e.cap, e.capacity}
	}
	e.cap = max(e.cap*silentShare, senderLeast)
	e.capacity *= silentShare
}

// resume undoes backOff at the first report, unless that shows a queue.
func (s *Sender) resume() {
	if e := &s.estimate; s.Silent() && e.queueIsShort() {
		e.raiseTo(s.suspended.cap)
		e.capacity = s.suspended.capacity
	}
	s.suspended = suspended{}
}

// Silent reports whether the budget is lowered only until the client reports again.
func (s *Sender) Silent() bool { return s.suspended.cap > 0 }
