package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/auth"
	"maille/node/config"
	cutoverpb "maille/proto/cutover"
	"maille/proto/livekit"
)

const (
	// firstHost is the address of the first client that a cluster creates.
	firstHost = "10.1.0.2"
	// livekitPIN opens the room "old" on LiveKit.
	livekitPIN = "7351902846"
)

// startForwarding starts nodes that serve the rooms "new-*". service stands in for LiveKit's SIP service, unless
// cutover.sip is another address than firstHost.
func startForwarding(t *testing.T, address string, names ...string) (c *Cluster, m *mockLiveKit, service *carrier) {
	c, m = startCutoverWith(t, 1380, func(cfg *config.Config) {
		enableInboundSIP(cfg)
		cfg.SIP.Trunks[0].Addresses = []string{"10.0.0.0/15"} // also the nodes
		cfg.Cutover.SIP = address
	}, names...)
	service = c.carrier(names[0])
	t.Cleanup(func() {
		service.ended.Store(true)
		service.close()
	})
	service.open.Store(true)
	service.tone.Store(tones[1])
	c.setCutover(names[0], &cutoverpb.Rule{Rooms: []string{"new-*"}})
	return c, m, service
}

func waitUntil(t testing.TB, what string, done func() bool) {
	t.Helper()
	for startedAt := time.Now(); !done(); time.Sleep(100 * time.Millisecond) {
		if time.Since(startedAt) > waitTimeout {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// takePIN plays the service's prompt until it has 10 digits, which is all that LiveKit keeps meanwhile.
func (p *carrier) takePIN() {
	t := p.c.t
	t.Helper()
	waitUntil(t, "the digits", func() bool { return *p.digits.Load() == livekitPIN })
	if time.Sleep(time.Second); *p.digits.Load() != livekitPIN {
		t.Fatalf("LiveKit has received %q during its prompt", *p.digits.Load())
	}
	p.tone.Store(0)
	waitUntil(t, "the #", func() bool { return *p.digits.Load() == livekitPIN+"#" })
}

func TestCutoverCallersReachBothSides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, service := startForwarding(t, firstHost, "paris")
		api := c.backend("paris", &auth.Grants{SIPAdmin: true})
		api.createDispatchRule("new-room", "42")
		api.createDispatchRule("old", livekitPIN)

		ann, near := c.Join("paris", "new-room", "ann"), c.telephone("paris", "+33601")
		near.press("42#")
		ann.Wait("the caller", func() bool { return ann.Participants()["sip_+33601"] != nil })
		near.close()

		far := c.telephone("paris", "+33602")
		far.tone.Store(tones[0])
		far.press(livekitPIN + "#")
		service.takePIN()
		if invite := service.invite.Load(); invite.From().Address.User != "+33602" || invite.Recipient.User != "+33100" {
			t.Errorf("LiveKit has a call from %v to %v", invite.From(), &invite.Recipient)
		}
		if far.heard[1].Load() > 50 || service.heard[0].Load() > 50 {
			t.Error("the calls were connected before the PIN was complete")
		}
		service.tone.Store(tones[1])
		far.waitTone(1, true)
		service.waitTone(0, true)
		far.press("*6")
		service.press("5")
		waitUntil(t, "the digits of both sides", func() bool { return *service.digits.Load() == livekitPIN+"#*6" && *far.digits.Load() == "5" })
		far.close()
		waitUntil(t, "the end of the call on LiveKit", service.ended.Load)
		waitUntil(t, "no calls", func() bool { return c.Metrics("paris")["maille_phone_calls"] == 0 })
	})
}

// The caller dials in early, withholds the number, and is hung up by LiveKit.
func TestCutoverHoldsACallerUntilLiveKitHasTheRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, service := startForwarding(t, firstHost, "paris")
		p := c.telephone("paris", "anonymous")
		defer p.close()
		p.press(livekitPIN + "#")
		time.Sleep(3 * time.Second)
		c.backend("paris", &auth.Grants{SIPAdmin: true}).createDispatchRule("old", livekitPIN)
		service.takePIN()
		if user := service.invite.Load().From().Address.User; !strings.HasPrefix(user, "anonymous-") {
			t.Errorf("LiveKit has a call from %q, which another anonymous caller would share", user)
		}
		time.Sleep(time.Second)
		service.ended.Store(true)
		check(t, service.call.Load().Bye(t.Context()))
		waitUntil(t, "the end of the caller's call", p.ended.Load)
	})
}

func TestCutoverDrainTransfersAForwardedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _, service := startForwarding(t, firstHost, "paris", "lyon", "brest")
		service.silent = true
		c.backend("paris", &auth.Grants{SIPAdmin: true}).createDispatchRule("old", livekitPIN)
		first := c.telephone("paris", "+33601")
		first.press(livekitPIN + "#")
		waitUntil(t, "the call on LiveKit", func() bool { return service.invite.Load() != nil })
		c.Nodes["paris"].Node.Drain(t.Context())
		to := first.transferredTo.Load()
		if to == nil {
			t.Fatal("the call was not transferred")
		}
		first.close()
		waitUntil(t, "the end of the first call on LiveKit", service.ended.Load)
		service.invite.Store(nil)
		var next sip.Uri
		check(t, sip.ParseUri(strings.Trim(*to, "<>"), &next))
		second := c.dialPhone("lyon", "+33601", next)
		defer second.close()
		waitUntil(t, "a call on LiveKit without a second PIN", func() bool { return service.invite.Load() != nil })
		time.Sleep(5 * time.Second) // until the mock has answered
	})
}

func TestCutoverReleasesACallerWhomItCannotForward(t *testing.T) {
	for name, address := range map[string]string{"a room of maille": firstHost, "no answer": "10.9.0.1", "a loop": "10.0.1.1"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, m, service := startForwarding(t, address, "paris")
				c.Join("paris", "new-room", "ann")
				room := map[bool]string{true: "new-room", false: "old"}[address == firstHost]
				m.update(func() { // as a backend does that bypasses the nodes
					m.rules = []*livekit.SIPDispatchRuleInfo{{Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
						DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: room, Pin: "42"},
					}}}}
				})
				p := c.telephone("paris", "+33601")
				defer p.close()
				p.press("42#")
				waitUntil(t, "the end of the call", p.ended.Load)
				if service.invite.Load() != nil {
					t.Error("the call has reached LiveKit")
				}
			})
		})
	}
}
