package signal

import (
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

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

// Proxy is a Conn whose client is on another node. That node passes the arguments of WriteShared to Relay.
type Proxy interface {
	// WriteShared is like Conn.Write for an encoded response, which must not be modified. It may be delayed.
	WriteShared(b []byte, delay time.Duration) error
}

// Relay writes a response that a Proxy has encoded. It is only decoded for a client that uses JSON.
func Relay(c Conn, b []byte, delay time.Duration) error {
	if s, ok := c.(*socket); ok && !s.text.Load() {
		return s.enqueue(frame{b: b}, delay)
	}
	m := new(livekit.SignalResponse)
	if err := proto.Unmarshal(b, m); err != nil {
		return err
	}
	return c.Write(m)
}

func writeAll(m *livekit.SignalResponse, to []Conn, interval time.Duration) {
	binary := sync.OnceValues(func() ([]byte, error) { return encode(false, m) })
	json := sync.OnceValues(func() ([]byte, error) { return encode(true, m) })
	for i, c := range to {
		delay := time.Duration(i/staggerGroup) * interval
		switch c := c.(type) {
		case *socket:
			text, encoded := c.text.Load(), binary
			if text {
				encoded = json
			}
			if b, err := encoded(); err == nil && c.enqueue(frame{text, b}, delay) == nil {
				c.answered(m)
			}
		case Proxy:
			if b, err := binary(); err == nil {
				_ = c.WriteShared(b, delay)
			}
		default:
			_ = c.Write(m)
		}
	}
}
