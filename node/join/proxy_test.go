package join

import (
	"errors"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"maille/node/signal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// stalled is a stream whose Send blocks until gate is closed.
type stalled struct {
	grpc.BidiStreamingServer[meshpb.Frame, meshpb.Frame]
	gate chan struct{}
}

func (s stalled) Send(*meshpb.Frame) error {
	<-s.gate
	return errors.New("the entry node is gone")
}

// The queue for a proxied client is limited in messages and in bytes.
func TestProxyQueueIsBounded(t *testing.T) {
	for _, test := range []struct{ size, least, most int }{
		{100, proxyQueueLength, proxyQueueLength + 1}, // one more message may be blocked in Send
		{1 << 20, proxyQueueSize>>20 - 1, proxyQueueSize>>20 + 1},
		{proxyQueueSize + 1, 1, 2},
	} {
		s := stalled{gate: make(chan struct{})}
		c := newStreamConn(s)
		m := &livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: strings.Repeat("x", test.size)}}
		n, err := 0, error(nil)
		for ; err == nil && n < 10*proxyQueueLength; n++ {
			err = c.Write(m)
		}
		if n--; n < test.least || n > test.most || !errors.Is(err, signal.ErrSlow) {
			t.Errorf("%d messages of %d bytes are queued, want %d to %d: %v", n, test.size, test.least, test.most, err)
		}
		if err := c.Write(m); !errors.Is(err, signal.ErrClosed) {
			t.Errorf("then: %v", err)
		}
		close(s.gate)
		<-c.drained
	}
}
