package attack

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/bench/integration"
	"maille/node/auth"
	"maille/proto/livekit"
)

// Some participants in a busy meeting write to their WebSockets but never read from them, on both direct and proxied
// connections. The node buffers only a little data for them and then closes their sessions. The other participants
// receive all messages.
func TestSocketsLeftUnread(t *testing.T) {
	fasttest.OnlyIfFull(t)
	runAttackOn(t, mesh, func(s *fixture) {
		const stalled, loud, seconds = 20, 6, 20
		var unread []net.Conn
		for i := range stalled {
			c := s.dial()
			token := s.c.Token(&auth.Claims{Identity: fmt.Sprint("deaf-", i), Video: &auth.Grants{RoomJoin: true, Room: victims}})
			if i%2 == 1 {
				token += "&region=lyon" // proxy the session to lyon
			}
			if res := s.upgrade(c, token); res.StatusCode != http.StatusSwitchingProtocols {
				t.Fatalf("status %d", res.StatusCode)
			}
			unread = append(unread, c)
		}
		var eves []*integration.Client
		for i := range loud {
			eve := s.joinWithMetadataGrant(fmt.Sprint("eve-", i))
			eves = append(eves, eve)
		}
		ping, err := proto.Marshal(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: 1}}})
		s.check(err)
		for i := range seconds {
			for _, c := range unread { // keep the sessions alive, so that no ping timeout closes them
				_, _ = c.Write(clientFrame(2, true, uint64(len(ping)), ping))
			}
			for _, eve := range eves { // exceed the per-participant limit; see room.changeRate
				eve.Send(update("", fmt.Sprint(i)+strings.Repeat("m", 60<<10), nil))
			}
			time.Sleep(time.Second)
		}
		// Allow for the socket buffers on both ends, plus one partially written message.
		const limit = 2<<20 + 64<<10
		for i, c := range unread {
			_ = c.SetReadDeadline(time.Now().Add(time.Second))
			n, err := io.Copy(io.Discard, c)
			var late net.Error
			if errors.As(err, &late) && late.Timeout() {
				t.Errorf("socket %d is still open", i)
			}
			if n > limit {
				t.Errorf("socket %d: %d bytes were written to it, want at most %d", i, n, limit)
			}
		}
		for _, eve := range eves {
			eve.Send(update("", "the last", nil))
		}
		for _, c := range []*integration.Client{s.ann, s.bob} {
			c.Wait("the last update of every participant", func() bool {
				for i := range loud {
					if c.Participants()[fmt.Sprint("eve-", i)].GetMetadata() != "the last" {
						return false
					}
				}
				return true
			})
			c.Wait("the stalled clients to leave", func() bool {
				for i := range stalled {
					if c.Participants()[fmt.Sprint("deaf-", i)] != nil {
						return false
					}
				}
				return true
			})
		}
	})
}
