package attack

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/node/auth"
	"maille/node/config"
)

// Requests without credentials stall just before the end of their headers or their body. The node must not keep them,
// and must still accept a large token from another address.
func TestStalledRequests(t *testing.T) {
	const connections, size, heapLimit = 160, 700 << 10, 48 << 20
	padding := strings.Repeat("a", size)
	body := fmt.Sprintf(" HTTP/1.1\r\nHost: paris\r\nContent-Length: %d\r\n\r\n%s", size+1, padding)
	requests := []string{
		"GET /rtc?access_token=" + padding,
		"POST /whip/v1/paris/session HTTP/1.1\r\nHost: paris\r\nContent-Length: 1\r\nCookie: " + padding + "\r\n\r\n",
		"POST /m/api/meetings/aaaaaaaaaaaa/attachments/A" + body,
		"POST /twirp/livekit.RoomService/ListRooms" + body,
	}
	for seed := range fasttest.IfFull[uint64](5, 1) {
		runAttackWith(t, []string{node}, func(cfg *config.Config) { cfg.Meetings.Enabled = true }, func(s *fixture) {
			random, attacker, before := rand.New(rand.NewPCG(seed, 0)), s.host(), heap()
			var wg sync.WaitGroup
			var conns []net.Conn
			for range connections {
				c, err := attacker.DialContext(s.ctx, "tcp", s.c.Nodes[node].Host.IP().String()+":7880")
				s.check(err)
				request := requests[random.IntN(len(requests))]
				conns = append(conns, c)
				wg.Go(func() { _, _ = io.WriteString(c, request) })
			}
			time.Sleep(time.Second)
			if grown := heap() - before; grown > heapLimit {
				t.Errorf("seed %d: %d stalled requests hold %d MiB", seed, connections, grown>>20)
			}
			token := s.c.Token(&auth.Claims{
				Identity: "late", Metadata: padding[:100<<10], Video: &auth.Grants{RoomJoin: true, Room: "lobby"},
			})
			late := s.dial()
			if status := s.upgrade(late, token).StatusCode; status != http.StatusSwitchingProtocols {
				t.Errorf("a join meanwhile gets the status %d", status)
			}
			for _, c := range append(conns, late) {
				_ = c.Close()
			}
			wg.Wait()
		})
	}
}
