package rtc

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
)

// natIP is what a 1:1 NAT turns into serverIP; no interface of the node has it.
const natIP = "198.51.100.7"

// Behind a 1:1 NAT, TCP connections arrive at an address that clients are not told.
func TestTCPBehindNAT(t *testing.T) {
	for _, hosts := range [][]string{{natIP}, {natIP, serverIP}, {serverIP, natIP}} {
		t.Run(strings.Join(hosts, " "), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTCPWorldAt(t, hosts...)
				defer w.close()
				d := w.downlink()
				defer d.pc.GracefulClose()
				var offer string
				reply := d.onOffer
				d.onOffer = func(text string, id uint32) {
					offer = text
					reply(text, id)
				}
				w.check(d.peer.Negotiate())
				w.wait("connected by TCP", func() bool { return d.last() == Connected })
				for _, transport := range []string{"udp", "tcp"} {
					if told := candidates(offer, transport); !slices.Equal(told, hosts) {
						t.Errorf("clients are told %v by %s", told, transport)
					}
				}
			})
		})
	}
}

// A node whose address changes keeps its clients, tells new ones the new address, and those
// that restart ICE.
func TestHostsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		u.audio("a")
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
		now := []string{natIP, "2001:db8::7", serverIP}
		w.engine.SetHostIPs(addresses(now...))
		if told := candidates(firstOffer(t, w.engine), "udp"); !slices.Equal(told, now) {
			t.Errorf("a new client is told %v", told)
		}
		time.Sleep(2 * failedAfter)
		if s := u.last(); s != Connected {
			t.Errorf("a client is %s after the address changed", s)
		}
		offer, err := u.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: true})
		w.check(err)
		w.check(u.pc.SetLocalDescription(offer))
		answer, err := u.peer.SetOffer(offer.SDP, 2)
		w.check(err)
		if told := candidates(answer, "udp"); !slices.Equal(told, now) {
			t.Errorf("a client that restarts ICE is told %v", told)
		}
		w.check(u.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
	})
}

// candidates are the addresses that an SDP names for a transport, best first.
func candidates(text, transport string) (out []string) {
	best := make(map[string]string)
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		if strings.HasPrefix(line, "a=candidate:") && f[1] == "1" && f[2] == transport && best[f[4]] == "" {
			best[f[4]] = f[3]
			out = append(out, f[4])
		}
	}
	slices.SortStableFunc(out, func(a, b string) int { return strings.Compare(best[b], best[a]) })
	return out
}
