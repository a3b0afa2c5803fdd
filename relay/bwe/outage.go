package bwe

import "maille/relay/twcc"

// outageSpan is how long, in nanoseconds, a path must lose every packet before it is considered down. At any rate high
// enough for video, a policer or a full queue lets packets through more often than this.
const outageSpan = 500e6

// lossRun accumulates consecutive lost packets until the next received packet shows whether the path was down. Loss
// during an outage, such as a Wi-Fi handover, says nothing about the path's capacity after the outage.
type lossRun struct {
	packets int
	start   int64 // send time of the first lost packet
}

func (r *lossRun) add(p twcc.Packet) {
	if r.packets == 0 {
		r.start = p.Sent
	}
	r.packets++
}

// end closes the run and returns the number of packets to count as lost. next is the first packet received after the
// run.
func (r *lossRun) end(next twcc.Packet) (lost int) {
	if next.Sent-r.start < outageSpan {
		lost = r.packets
	}
	*r = lossRun{}
	return lost
}

// suspended saves the estimate from before a client stopped sending feedback. It is zero while feedback is arriving.
type suspended struct{ cap, capacity float64 }

// backOff lowers the cap of a client that has stopped sending feedback.
func (s *Sender) backOff() {
	e := &s.estimate
	if !s.Silent() {
		s.suspended = suspended{e.cap, e.capacity}
	}
	e.cap = max(e.cap*silentShare, senderMin)
	e.capacity *= silentShare
}

// resume undoes backOff when feedback resumes, unless the first report shows a queue.
func (s *Sender) resume() {
	if e := &s.estimate; s.Silent() && e.queueIsShort() {
		e.raiseTo(s.suspended.cap)
		e.capacity = s.suspended.capacity
	}
	s.suspended = suspended{}
}

// Silent reports whether the budget is temporarily lowered because the client has stopped sending feedback.
func (s *Sender) Silent() bool { return s.suspended.cap > 0 }
