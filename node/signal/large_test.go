package signal

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"

	"maille/proto/livekit"
)

// slowLink is a client connection that is rate-limited in both directions.
type slowLink struct {
	net.Conn
	bytesPerSecond int
	sent, received atomic.Int64
	closed         context.Context
	close          context.CancelFunc
}

const segmentSize = 1400

func (l *slowLink) transmit(n int) {
	select {
	case <-time.After(time.Duration(n) * time.Second / time.Duration(l.bytesPerSecond)):
	case <-l.closed.Done():
	}
}

func (l *slowLink) Close() error {
	l.close()
	return l.Conn.Close()
}

func (l *slowLink) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b[:min(len(b), segmentSize)])
	l.received.Add(int64(n))
	l.transmit(n)
	return n, err
}

func (l *slowLink) Write(b []byte) (written int, err error) {
	for n := 0; written < len(b) && err == nil; written += n {
		segment := b[written:min(len(b), written+segmentSize)]
		l.transmit(len(segment))
		n, err = l.Conn.Write(segment)
		l.sent.Add(int64(n))
	}
	return written, err
}

func (b *testServer) joinOver(link *slowLink, mode websocket.CompressionMode) *websocket.Conn {
	b.Helper()
	link.closed, link.close = context.WithCancel(b.Context())
	dial := func(ctx context.Context, _, _ string) (_ net.Conn, err error) {
		link.Conn, err = b.pipes.dial(ctx, "", "")
		return link, err
	}
	ws, _, err := websocket.Dial(b.Context(), "ws://node/rtc", &websocket.DialOptions{
		HTTPClient:      &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}},
		HTTPHeader:      http.Header{"Authorization": {"Bearer " + token(b, alice())}},
		CompressionMode: mode,
	})
	if err != nil {
		b.Fatal(err)
	}
	ws.SetReadLimit(-1)
	b.Cleanup(func() { _ = ws.CloseNow() })
	return ws
}

// repetitive returns size bytes of text that compresses well, like SDP.
func repetitive(size int) string { return strings.Repeat("a=rtcp-fb:96 nack\r\n", size/19+1)[:size] }

func TestOnlyLargeMessagesAreCompressed(t *testing.T) {
	bubble(t, Config{Host: always(echo)}, func(b *testServer) {
		link := &slowLink{bytesPerSecond: 1 << 30}
		ws := b.joinOver(link, websocket.CompressionContextTakeover) // the mode that browsers offer
		for _, size := range []int{2000, 850_000, 2_300_000} {
			sent, received := link.sent.Load(), link.received.Load()
			b.send(ws, offer(repetitive(size)))
			if b.read(ws).GetRefreshToken() != repetitive(size) {
				b.Errorf("a message of %d bytes changed", size)
			}
			sent, received = link.sent.Load()-sent, link.received.Load()-received
			if int(sent) > size/10 || int(received) > size/10 != (size == 2000) {
				b.Errorf("a message of %d bytes took %d to the node and %d back", size, sent, received)
			}
		}
	})
}

func TestSizeLimitAppliesAfterDecompression(t *testing.T) {
	var ended atomic.Value
	session := func(ctx context.Context, c Conn) error {
		err := echo(ctx, c)
		ended.Store(errors.Is(err, ErrTooBig))
		return err
	}
	bubble(t, Config{Host: always(session)}, func(b *testServer) {
		ws := b.joinOver(&slowLink{bytesPerSecond: 1 << 30}, websocket.CompressionNoContextTakeover)
		go func() { _ = ws.Write(b.Context(), websocket.MessageBinary, make([]byte, 2*MaxMessage)) }()
		b.closed(ws, CloseTooBig, "")
	})
	if ended.Load() != true {
		t.Error("the session did not end with ErrTooBig")
	}
}

// A client gets heartbeats throughout a slow upload. The uncompressed offer takes 34 s at 200 kbit/s.
func TestSlowUploadGetsHeartbeats(t *testing.T) {
	bubble(t, Config{Host: always(echo)}, func(b *testServer) {
		link := &slowLink{bytesPerSecond: 25_000}
		ws := b.joinOver(link, websocket.CompressionDisabled)
		b.send(ws, offer("join"))
		b.read(ws)
		start := time.Now()
		go func() { _ = ws.Write(b.Context(), websocket.MessageBinary, marshal(b, offer(repetitive(850_000)))) }()
		for last := start; last.Sub(start) < 32*time.Second; last = time.Now() {
			if m := b.read(ws); m.GetPong() == 0 || time.Since(last) > 2*time.Second {
				b.Fatalf("%T after %v of silence", m.Message, time.Since(last))
			}
		}
	})
}

func TestSlowDownloadFollowsAHeartbeat(t *testing.T) {
	large := tokenResponse(repetitive(600_000))
	session := func(ctx context.Context, c Conn) error {
		_ = c.Write(large) // stands in for the JoinResponse
		time.Sleep(12 * time.Second)
		_ = c.Write(large)
		return echo(ctx, c)
	}
	bubble(t, Config{Host: always(session)}, func(b *testServer) {
		ws := b.joinOver(&slowLink{bytesPerSecond: 75_000}, websocket.CompressionDisabled) // 8 s per large message
		for i, pong := range []bool{false, true, false} {
			if m := b.read(ws); m.GetPong() != 0 != pong {
				b.Errorf("message %d is a %T", i, m.Message)
			}
		}
	})
}

// If a client's uplink dies mid-message, it gets no heartbeats, so that it notices the failure.
func TestStalledUploadGetsNoHeartbeats(t *testing.T) {
	bubble(t, Config{Host: always(echo)}, func(b *testServer) {
		link := &slowLink{bytesPerSecond: 1 << 30}
		ws := b.joinOver(link, websocket.CompressionDisabled)
		b.send(ws, &livekit.SignalRequest{Message: &livekit.SignalRequest_Ping{Ping: 1}})
		b.read(ws)
		if _, err := link.Write([]byte("\x82\xfe\xff\xff\x00\x00\x00\x00the start of 65535 bytes")); err != nil {
			b.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(b.Context(), 5*time.Second)
		defer cancel()
		if _, m, err := ws.Read(ctx); err == nil {
			b.Errorf("the node sent %q", m)
		}
	})
}
