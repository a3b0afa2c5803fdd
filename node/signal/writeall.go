package signal

import (
	"time"

	"maille/proto/livekit"
)

// WriteAll queues one response for many clients, like calling Conn.Write on each, but encodes it only once for binary
// clients and once for JSON clients. It never blocks. A client whose send queue overflows is disconnected, which its
// session learns from Conn.Read; the other clients still get the message.
func WriteAll(m *livekit.SignalResponse, to []Conn) { writeAll(m, to, 0) }

// A socket write takes up to 0.2 ms. If a thousand writers wake at once, the media loops wait behind them for a CPU.
const (
	staggerGroup    = 40 // clients
	staggerInterval = 20 * time.Millisecond
)

// WriteStaggered is like WriteAll for a message that is not urgent, and takes half a second per thousand clients. Each
// client's messages stay in order, and a later one ends the wait.
func WriteStaggered(m *livekit.SignalResponse, to []Conn) { writeAll(m, to, staggerInterval) }

func writeAll(m *livekit.SignalResponse, to []Conn, interval time.Duration) {
	var encoded [2]struct { // binary, JSON
		done bool
		b    []byte
		err  error
	}
	for i, c := range to {
		s, ok := c.(*socket)
		if !ok {
			_ = c.Write(m)
			continue
		}
		text := s.text.Load()
		e := &encoded[0]
		if text {
			e = &encoded[1]
		}
		if !e.done {
			e.b, e.err = encode(text, m)
			e.done = true
		}
		if e.err == nil && s.enqueue(frame{text, e.b}, time.Duration(i/staggerGroup)*interval) == nil {
			s.answered(m)
		}
	}
}
