package integration

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/bench/fasttest"
	"maille/node"
	"maille/node/config"
)

// keepNewestContact runs a registrar that keeps one contact, and drops it on any unregistration. The result holds the
// contact's host, or "".
func (c *Cluster) keepNewestContact(ip string) *atomic.Value {
	socket, err := c.Net.Host("registrar", "paris", ip).ListenPacket("udp", ip+":5060")
	check(c.t, err)
	c.t.Cleanup(func() { _ = socket.Close() })
	bound := new(atomic.Value)
	bound.Store("")
	go func() {
		for buf := make([]byte, 4096); ; {
			n, from, err := socket.ReadFrom(buf)
			if err != nil {
				return
			}
			m, _ := sip.ParseMessage(buf[:n])
			req, ok := m.(*sip.Request)
			switch {
			case !ok:
				continue
			case req.Method != sip.REGISTER:
			case req.GetHeader("Expires").Value() == "0":
				bound.Store("")
			default:
				bound.Store(req.Contact().Address.Host)
			}
			_, _ = socket.WriteTo([]byte(sip.NewResponseFromRequest(req, sip.StatusOK, "OK", nil).String()), from)
		}
	}()
	return bound
}

func TestLineStaysWithTheSuccessor(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	const registrar, away = "10.9.0.1", 35 * time.Second // longer than the interval between renewals
	for fault, offset := range map[string]time.Duration{"cut": 2 * time.Minute, "freeze": -2 * time.Minute} {
		t.Run(fault, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := start(t, 355, 10*time.Millisecond, func(o *node.Options) {
					o.Config.SIP.Port = 5060
					o.Config.SIP.Trunks = config.SIPTrunks{{Name: "line", Register: &config.SIPRegistration{
						Registrar: registrar, Username: "901", Password: "secret", Transport: "udp", ExpiresS: 300,
					}}}
					if o.Config.Name == "brest" {
						o.ClockOffset = offset
					}
				}, "paris", "lyon", "brest")
				defer time.Sleep(time.Minute) // lets sipgo's transaction timers expire
				defer c.Close()
				bound := c.keepNewestContact(registrar)
				holder := func() (name string) {
					for _, m := range c.Nodes {
						if m.Host.IP().String() == bound.Load() {
							name = m.Name
						}
					}
					return name
				}
				time.Sleep(20 * time.Second)
				for range 2 {
					former := holder()
					links := func(change func(a, b string)) {
						for name := range c.Nodes {
							if name != former {
								change("node-"+former, "node-"+name)
							}
						}
					}
					if fault == "cut" {
						links(c.Net.Cut)
					} else {
						c.Net.Freeze("node-"+former, away)
					}
					time.Sleep(away)
					links(c.Net.Heal)
					time.Sleep(15 * time.Second)
					now := holder()
					if now == "" || now == former {
						t.Fatalf("after %s has returned, the registrar reaches %q", former, now)
					}
					for name := range c.Nodes {
						got := c.Metrics(name)[`maille_phone_registered{trunk="line"}`]
						if (got == 1) != (name == now) {
							t.Errorf("the registrar reaches %s, and %s reports %v", now, name, got)
						}
					}
				}
			})
		})
	}
}
