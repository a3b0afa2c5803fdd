package rtc

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/icelite"
)

// natIP is the public address that a 1:1 NAT translates to serverIP. It is not on any of the node's interfaces.
const natIP = "198.51.100.7"

// Behind a 1:1 NAT, TCP connections arrive at a local address that differs from the advertised one.
func TestTCPBehindNAT(t *testing.T) {
	for _, hosts := range [][]string{{natIP}, {natIP, serverIP}, {serverIP, natIP}} {
		t.Run(strings.Join(hosts, " "), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTCPTestEnvAt(t, hosts...)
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
					if advertised := candidates(offer, transport); !slices.Equal(advertised, hosts) {
						t.Errorf("advertised %v for %s", advertised, transport)
					}
				}
			})
		})
	}
}

// When the node's address changes, existing clients stay connected. New clients and clients that restart ICE get the
// new address.
func TestHostsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := w.uplink()
		defer u.pc.GracefulClose()
		u.audio("a")
		u.negotiate()
		w.wait("connected", func() bool { return u.last() == Connected })
		now := []string{natIP, "2001:db8::7", serverIP}
		w.engine.SetHostIPs(addresses(now...))
		if advertised := candidates(firstOffer(t, w.engine), "udp"); !slices.Equal(advertised, now) {
			t.Errorf("advertised %v to a new client", advertised)
		}
		time.Sleep(2 * icelite.FailedTimeout)
		if s := u.last(); s != Connected {
			t.Errorf("a client is %s after the address changed", s)
		}
		offer, err := u.pc.CreateOffer(&webrtc.OfferOptions{ICERestart: true})
		w.check(err)
		w.check(u.pc.SetLocalDescription(offer))
		answer, err := u.peer.SetOffer(offer.SDP, 2)
		w.check(err)
		if advertised := candidates(answer, "udp"); !slices.Equal(advertised, now) {
			t.Errorf("advertised %v after an ICE restart", advertised)
		}
		w.check(u.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer}))
	})
}

// candidates returns the candidate addresses in an SDP for one transport, highest priority first.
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
