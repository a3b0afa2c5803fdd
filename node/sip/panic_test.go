package sip

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/mesh"
	"maille/node/feature"
	"maille/relay/fault"
)

// buggyNet makes one socket operation panic, and counts the open media ports.
type buggyNet struct {
	mesh.Net
	next  atomic.Pointer[string] // the operation that panics
	ports atomic.Int64
}

func (n *buggyNet) trigger(operation string) {
	if next := n.next.Load(); next != nil && *next == operation && n.next.CompareAndSwap(next, nil) {
		panic("a bug in " + operation)
	}
}

func (n *buggyNet) ListenPacket(network, addr string) (net.PacketConn, error) {
	n.trigger("listen")
	conn, err := n.Net.ListenPacket(network, addr)
	if err != nil {
		return nil, err
	}
	if strings.HasSuffix(addr, ":5060") {
		return &buggyConn{PacketConn: conn, net: n, kind: "SIP"}, nil
	}
	n.ports.Add(1)
	return &buggyConn{PacketConn: conn, net: n, kind: "RTP", buggy: n.next.Load() != nil}, nil
}

type buggyConn struct {
	net.PacketConn
	net    *buggyNet
	kind   string
	buggy  bool // the bug was armed when this media port opened
	closed atomic.Bool
}

func (c *buggyConn) ReadFrom(b []byte) (int, net.Addr, error) {
	if c.buggy {
		time.Sleep(50 * time.Millisecond) // until the call is answered
	}
	c.net.trigger(c.kind + " read")
	return c.PacketConn.ReadFrom(b)
}

func (c *buggyConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.buggy {
		c.net.trigger("RTP write")
	}
	return c.PacketConn.WriteTo(b, to)
}

func (c *buggyConn) Close() error {
	if c.kind == "RTP" && !c.closed.Swap(true) {
		c.net.ports.Add(-1)
	}
	return c.PacketConn.Close()
}

func (f *fixture) startBuggy() (*testNode, *buggyNet) {
	sockets := new(buggyNet)
	return f.start("paris", withPorts, func(d *feature.Deps) {
		sockets.Net, d.Net, d.Faults = d.Net, sockets, fault.NewMonitor(slog.New(slog.DiscardHandler))
	}), sockets
}

func TestPanicEndsOneCall(t *testing.T) {
	for name, tt := range map[string]struct {
		socket, log, pin string
		reinvite         bool
		status           int
	}{
		"before the answer": {socket: "listen", status: sip.StatusInternalServerError},
		"receiving RTP":     {socket: "RTP read", status: sip.StatusOK},
		"sending RTP":       {socket: "RTP write", status: sip.StatusOK},
		"in the menu":       {log: "unknown PIN", pin: "43", status: sip.StatusOK},
		"while joining":     {pin: "42", status: sip.StatusOK},
		"in a re-INVITE":    {log: "re-INVITE", reinvite: true, status: sip.StatusOK},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				n, sockets := f.startBuggy()
				n.mustCall("CreateSIPDispatchRule", ruleJSON("panic", "42", ""))
				p := f.newPhone(n, 0, 0)
				p.dial(pcmu, "") // the call that must survive
				sockets.next.Store(&tt.socket)
				n.setPanic(tt.log)
				if code := p.dial(pcmu, tt.pin); code != tt.status {
					t.Fatalf("status %d, want %d", code, tt.status)
				}
				callID := p.last.CallID().Value()
				if tt.reinvite {
					p.send("INVITE", callID, 2, p.last.To(), "application/sdp", "no SDP")
					if res := <-p.responses; res.StatusCode != sip.StatusInternalServerError {
						t.Errorf("the re-INVITE got status %d", res.StatusCode)
					}
				}
				byes := p.drain(sip.BYE)
				if answered := tt.status == sip.StatusOK; answered != (len(byes) == 1) || answered && byes[0].CallID().Value() != callID {
					t.Errorf("BYE requests: %v", byes)
				}
				if calls, ports, panics := n.Stats().Calls, sockets.ports.Load(), n.deps.Faults.Counts()["call"]; calls != 1 || ports != 1 || panics != 1 {
					t.Errorf("%d calls, %d media ports and %d panics, want 1 of each", calls, ports, panics)
				}
			})
		})
	}
}

func (n *testNode) setPanic(message string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.panicOn = message
}

func TestPanicWhilePlacingCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, sockets := newFixture(t).startBuggy()
		trunk := n.mustCall("CreateSIPOutboundTrunk", `{"trunk":{"address":"`+phoneIP+`","numbers":["+331"]}}`)
		_, e := n.call("CreateSIPParticipant", fmt.Sprintf(`{"sip_trunk_id":%q,"sip_call_to":"+336","room_name":"panic"}`, trunk["sip_trunk_id"]))
		if e["code"] != "internal" || n.Stats().Calls != 0 || sockets.ports.Load() != 0 || n.deps.Faults.Counts()["call"] != 1 {
			t.Errorf("%v, with %d calls and %d media ports left", e, n.Stats().Calls, sockets.ports.Load())
		}
	})
}

func TestLoopsRestartAfterPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n, sockets := f.startBuggy()
		p := f.newPhone(n, 0, 0)
		synctest.Wait()
		sockets.next.Store(new("SIP read"))
		p.write("\r\n\r\n")
		time.Sleep(time.Second)
		if code := p.dial(pcmu, ""); code != sip.StatusOK || n.deps.Faults.Counts()["service"] != 1 {
			t.Errorf("status %d after the panics %v", code, n.deps.Faults.Counts())
		}

		c := withPorts
		c.Trunks = nil
		idle := f.start("lyon", c, func(d *feature.Deps) { d.Faults = fault.NewMonitor(slog.New(slog.DiscardHandler)) })
		idle.setPanic("listening for phone calls")
		trunk := idle.mustCall("CreateSIPInboundTrunk", `{"trunk":{"allowed_addresses":["`+phoneIP+`"]}}`)
		time.Sleep(time.Second)
		idle.mustCall("DeleteSIPTrunk", fmt.Sprintf(`{"sip_trunk_id":%q}`, trunk["sip_trunk_id"]))
		if time.Sleep(time.Second); !idle.logged("no trunks are left") || idle.deps.Faults.Counts()["service"] != 1 {
			t.Errorf("the trunks are not watched after the panics %v", idle.deps.Faults.Counts())
		}
	})
}
