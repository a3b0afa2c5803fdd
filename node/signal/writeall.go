package signal

import "maille/proto/livekit"

// WriteAll queues one response for many clients, like calling Conn.Write on each, but encodes it only once for binary
// clients and once for JSON clients. It never blocks. A client whose send queue overflows is disconnected, which its
// session learns from Conn.Read; the other clients still get the message.
func WriteAll(m *livekit.SignalResponse, to []Conn) {
	var encoded [2]struct { // binary, JSON
		done bool
		b    []byte
		err  error
	}
	for _, c := range to {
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
		if e.err == nil && s.enqueue(frame{text, e.b}) == nil {
			s.answered(m)
		}
	}
}
