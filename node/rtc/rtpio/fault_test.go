package rtpio

import (
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/fault"
)

// buggy panics as a Handler, a Taker and a Writer.
type buggy struct{ Handler }

func (b buggy) Assign(*Stream, *relay.Packet, int) Taker { return b }
func (buggy) Take(*relay.Packet, int)                    { panic("bug") }
func (buggy) WriteTo([]byte, net.Addr) (int, error)      { panic("bug") }

func TestPanicFailsOneClient(t *testing.T) {
	report := []byte{0x80, 201, 0, 1, 0, 0, 0, 1}
	for name, inject := range map[string]func(c *call, broken *Client){
		"reader": func(c *call, broken *Client) {
			broken.Heard(clientAddr.AddrPort())
			c.send(c.packet(2, 1))
			c.send(c.packet(2, 2))
			c.client.Heard(clientAddr.AddrPort())
			c.client.Control(report)
		},
		"sender": func(c *call, broken *Client) {
			broken.SetRoute(Route{To: clientAddr.AddrPort(), Over: buggy{}})
			c.onLoop(func() {
				c.client.Control(report)
				broken.Control(report) // flushed first
			})
		},
		"scheduler": func(c *call, broken *Client) {
			broken.NewJob(Soon, func(int64) int64 { panic("bug") }).RunAt(relay.Now())
			c.client.NewJob(Soon, func(int64) int64 { c.client.Control(report); return Never }).RunAt(relay.Now() + Soon)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, m := newCall(t), fault.NewMonitor(slog.New(slog.DiscardHandler))
				c.addTakers(1)
				var failed atomic.Bool
				broken := c.server.NewClient(buggy{}, m.Unit(fault.Session, func(error) { failed.Store(true) }), 8)
				material := make([]byte, srtp.AEADAES128GCM.KeyMaterial())
				for i := range material {
					material[i] = byte(i)
				}
				c.check(broken.SetKeys(srtp.AEADAES128GCM, material, true))

				inject(c, broken)
				time.Sleep(20 * time.Millisecond)
				if n := len(c.wire.sent()); n != 1 {
					t.Errorf("the other client was sent %d packets, want 1", n)
				}
				c.send(c.packet(1, 7))
				if got := c.takers[1].seqs; !slices.Equal(got, []uint16{7}) {
					t.Errorf("the other client's packets: %v", got)
				}
				if n := m.Counts()["session"]; n != 1 || !failed.Load() {
					t.Errorf("%d panics, failed %v", n, failed.Load())
				}
				broken.Close()
			})
		})
	}
}
