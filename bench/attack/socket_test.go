package attack

import (
	"bufio"
	"bytes"
	"compress/flate"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/node/auth"
	"maille/node/signal"
	"maille/proto/livekit"
)

// dial opens a TCP connection to the client port from a new host.
func (s *fixture) dial() net.Conn {
	s.t.Helper()
	c, err := s.host().DialContext(s.ctx, "tcp", s.c.Nodes[node].Host.IP().String()+":7880")
	s.check(err)
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// token returns a valid token for a room without other participants.
func (s *fixture) token(identity string) string {
	return s.c.Token(&auth.Claims{Identity: identity, Video: &auth.Grants{RoomJoin: true, Room: "lobby"}})
}

// upgrade sends a WebSocket upgrade request and returns the response.
func (s *fixture) upgrade(c net.Conn, token string, header ...string) *http.Response {
	s.t.Helper()
	lines := append([]string{
		"GET /rtc?protocol=17&access_token=" + token + " HTTP/1.1", "Host: paris", "Connection: Upgrade", "Upgrade: websocket",
		"Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
	}, header...)
	_, err := io.WriteString(c, strings.Join(lines, "\r\n")+"\r\n\r\n")
	s.check(err)
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	s.check(err)
	return res
}

// clientFrame returns a client WebSocket frame with an all-zero mask. length is the payload length declared in the
// header.
func clientFrame(opcode byte, final bool, length uint64, payload []byte) []byte {
	b := []byte{opcode}
	if final {
		b[0] |= 0x80
	}
	switch {
	case length < 126:
		b = append(b, 0x80|byte(length))
	case length < 1<<16:
		b = binary.BigEndian.AppendUint16(append(b, 0x80|126), uint16(length))
	default:
		b = binary.BigEndian.AppendUint64(append(b, 0x80|127), length)
	}
	return append(append(b, 0, 0, 0, 0), payload...)
}

// closedWithin drains a connection and reports whether the node closes it before the timeout.
func closedWithin(c net.Conn, timeout time.Duration) bool {
	_ = c.SetReadDeadline(time.Now().Add(timeout))
	_, err := io.Copy(io.Discard, c)
	var late net.Error
	return !errors.As(err, &late) || !late.Timeout()
}

// A client sends frames whose declared length exceeds the limit. The node closes the socket without waiting for the
// payload.
func TestFrameLengths(t *testing.T) {
	runAttack(t, func(s *fixture) {
		for i, length := range []uint64{signal.MaxMessage + 1, 10 << 30, 1<<63 - 1, 1 << 63, 1<<64 - 1} {
			c := s.dial()
			if res := s.upgrade(c, s.token(fmt.Sprint("guest-", i))); res.StatusCode != http.StatusSwitchingProtocols {
				t.Fatalf("status %d", res.StatusCode)
			}
			for range signal.MaxMessage>>14 + 2 { // exceed the limit in total, in case the declared length is ignored
				if _, err := c.Write(clientFrame(2, true, length, make([]byte, 16<<10))); err != nil {
					break
				}
			}
			if !closedWithin(c, 20*time.Second) {
				t.Errorf("a frame of %d bytes is waited for", length)
			}
		}
	})
}

// A client sends an endless message in one-byte fragments, or endless pings. Neither ever forms a complete message, so
// the node must also limit the rate at which it reads bytes.
func TestFrameFlood(t *testing.T) {
	fasttest.OnlyIfFull(t)
	runAttack(t, func(s *fixture) {
		for name, frame := range map[string][]byte{
			"fragments": clientFrame(0, false, 1, []byte{0}),
			"pings":     clientFrame(9, true, 100, make([]byte, 100)),
		} {
			c := s.dial()
			s.upgrade(c, s.token("guest"))
			var wg sync.WaitGroup
			wg.Go(func() { _, _ = io.Copy(io.Discard, c) })
			_, err := c.Write(clientFrame(2, false, 1, []byte{0}))
			s.check(err)
			const seconds = 2
			taken, burst := 0, bytes.Repeat(frame, 10000/len(frame))
			_ = c.SetWriteDeadline(time.Now().Add(seconds * time.Second))
			for {
				n, err := c.Write(burst)
				if taken += n; err != nil {
					break
				}
			}
			// Allow 1.5 MB for the socket buffers on both ends.
			if limit := signal.ConnectionBurst + seconds*signal.ConnectionRate + 3<<19; taken > limit {
				t.Errorf("%s: %d bytes were read in %d s, want at most %d", name, taken, seconds, limit)
			}
			_ = c.Close()
			wg.Wait()
		}
	})
}

// A client sends frames that RFC 6455 forbids, such as oversized or fragmented control frames and unmasked data.
func TestInvalidFrames(t *testing.T) {
	runAttack(t, func(s *fixture) {
		for name, b := range map[string][]byte{
			"long ping":          clientFrame(9, true, 1000, make([]byte, 1000)),
			"fragmented ping":    clientFrame(9, false, 4, make([]byte, 4)),
			"reserved opcode":    clientFrame(3, true, 4, make([]byte, 4)),
			"reserved bits":      append([]byte{0xf2, 0x84}, make([]byte, 8)...),
			"not masked":         {0x82, 0x02, 0, 0},
			"stray continuation": clientFrame(0, true, 4, make([]byte, 4)),
			"no message":         clientFrame(2, true, 4, []byte{0xff, 0xff, 0xff, 0xff}),
			"no JSON":            clientFrame(1, true, 4, []byte("{]}{")),
			"no UTF-8":           clientFrame(1, true, 2, []byte{0xc3, 0x28}),
		} {
			c := s.dial()
			s.upgrade(c, s.token("guest"))
			_, err := c.Write(b)
			s.check(err)
			if !closedWithin(c, 20*time.Second) {
				t.Errorf("%s: the socket is still open", name)
			}
		}
	})
}

// A small compressed message can inflate to gigabytes. The node stops at the size limit.
func TestCompressionBomb(t *testing.T) {
	runAttack(t, func(s *fixture) {
		c := s.dial()
		res := s.upgrade(c, s.token("guest"), "Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits")
		if got := res.Header.Get("Sec-WebSocket-Extensions"); res.StatusCode != http.StatusSwitchingProtocols || !strings.Contains(got, "server_no_context_takeover") {
			t.Errorf("status %d, extensions %q", res.StatusCode, got)
		}
		var packed bytes.Buffer
		w, _ := flate.NewWriter(&packed, flate.BestSpeed)
		_, err := w.Write(make([]byte, 2*signal.MaxMessage))
		s.check(errors.Join(err, w.Flush()))
		const compressed = 0x40 // RSV1, RFC 7692 section 6
		_, _ = c.Write(clientFrame(2|compressed, false, uint64(packed.Len()), packed.Bytes()))
		if !closedWithin(c, 8*time.Second) {
			t.Error("the node waits for the rest of the message")
		}
	})
}

// The node disconnects a client that never reads, without blocking other clients.
func TestNeverReading(t *testing.T) {
	runAttack(t, func(s *fixture) {
		c := s.dial()
		s.upgrade(c, s.token("guest"))
		// The node echoes each of these requests back to the client.
		big, err := proto.Marshal(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
			UpdateMetadata: &livekit.UpdateParticipantMetadata{Metadata: strings.Repeat("x", 400<<10)},
		}})
		s.check(err)
		closed := false
		for range 200 {
			_ = c.SetWriteDeadline(time.Now().Add(5 * time.Second))
			if _, err := c.Write(clientFrame(2, true, uint64(len(big)), big)); err != nil {
				closed = true
				break
			}
		}
		if !closed {
			t.Error("the node accepted 80 MB from a client that reads no responses")
		}
	})
}

// Many connections send their HTTP headers one byte at a time, or not at all.
func TestSlowHeaders(t *testing.T) {
	runAttack(t, func(s *fixture) {
		var conns []net.Conn
		for range 100 {
			conns = append(conns, s.dial())
		}
		startedAt := time.Now()
		var wg sync.WaitGroup
		for i, c := range conns {
			wg.Go(func() {
				head := "GET /rtc HTTP/1.1\r\nHost: paris\r\nX-Slow: " + strings.Repeat("a", 100)
				for j := range head {
					if i%2 == 1 {
						break // this connection sends nothing
					}
					if _, err := c.Write([]byte{head[j]}); err != nil {
						return
					}
					time.Sleep(time.Second)
				}
			})
		}
		for _, c := range conns {
			if !closedWithin(c, signal.HeaderTimeout+2*time.Second-time.Since(startedAt)+time.Second) {
				t.Fatalf("an incomplete request is still open after %v", time.Since(startedAt))
			}
		}
		wg.Wait()
	})
}

// A client sends an endless HTTP header.
func TestHugeHeader(t *testing.T) {
	runAttack(t, func(s *fixture) {
		c := s.dial()
		_, err := io.WriteString(c, "GET /rtc HTTP/1.1\r\nHost: paris\r\n")
		s.check(err)
		for i := range 300 {
			if _, err := fmt.Fprintf(c, "X-%d: %s\r\n", i, strings.Repeat("a", 4000)); err != nil {
				break
			}
		}
		if !closedWithin(c, 10*time.Second) {
			t.Error("the node accepted 1.2 MB of headers")
		}
	})
}

// The node closes idle connections and connections with a slow HTTP body.
func TestIdleConnections(t *testing.T) {
	runAttack(t, func(s *fixture) {
		idle, slow := s.dial(), s.dial()
		_, err := io.WriteString(idle, "GET /readyz HTTP/1.1\r\nHost: paris\r\n\r\n")
		s.check(err)
		_, err = io.WriteString(slow, "POST /readyz HTTP/1.1\r\nHost: paris\r\nContent-Length: 1000000\r\n\r\nx")
		s.check(err)
		if !closedWithin(idle, signal.IdleTimeout+2*time.Second) {
			t.Error("an idle connection is never closed")
		}
		if !closedWithin(slow, signal.RequestTimeout+signal.IdleTimeout) {
			t.Error("an incomplete body never times out")
		}
	})
}

// A client sends requests as fast as it can. The node reads its socket at a limited rate and
// continues to serve others.
func TestMessageFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest := s.join(victims, "guest")
		for i := range 5000 {
			guest.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Subscription{
				Subscription: &livekit.UpdateSubscription{TrackSids: []string{s.flows[i%4].sent.Info.Sid}, Subscribe: i%8 < 4},
			}})
		}
		// The limit is 100 requests per second with a burst of 1,000, so the latest requests are still queued.
		time.Sleep(5 * time.Second)
		guest.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: 1}}})
		time.Sleep(30 * time.Second)
	})
}

// ws opens a WebSocket using the regular client library.
func (s *fixture) ws(token string) *websocket.Conn {
	s.t.Helper()
	tr := &http.Transport{DialContext: s.host().DialContext, DisableKeepAlives: true}
	s.t.Cleanup(tr.CloseIdleConnections)
	c, _, err := websocket.Dial(s.ctx, "ws://"+s.c.Nodes[node].Host.IP().String()+":7880/rtc?protocol=17", &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: tr}, HTTPHeader: http.Header{"Authorization": {"Bearer " + token}},
	})
	s.check(err)
	c.SetReadLimit(1 << 20)
	return c
}

// Clients send valid frames with random content.
func TestMessageNoise(t *testing.T) {
	runAttack(t, func(s *fixture) {
		rng := rand.NewChaCha8([32]byte{1})
		for i := range 200 {
			c := s.ws(s.token(fmt.Sprint("guest-", i)))
			noise := make([]byte, 1+i)
			_, _ = rng.Read(noise)
			ctx, cancel := context.WithTimeout(s.ctx, time.Second)
			_ = c.Write(ctx, websocket.MessageType(1+i%2), noise)
			_, _, _ = c.Read(ctx)
			cancel()
			_ = c.CloseNow()
		}
		time.Sleep(15 * time.Second)
	})
}
