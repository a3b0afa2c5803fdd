package integration

import (
	"context"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

var phoneGrants = &auth.Grants{RoomAdmin: true, Room: "standup", SIPAdmin: true, SIPCall: true}

func dialOut(api *backend, trunk string) (code string) {
	return api.call("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
		SipTrunkId: trunk, SipCallTo: "+33602", RoomName: "standup", WaitUntilAnswered: true,
	}, new(livekit.SIPParticipantInfo))
}

// A caller who reaches Lyon for a room that is restricted to Paris is transferred there, and never back.
func TestCallsStayInTheRoomsRegions(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 206, 20*time.Millisecond, func(cfg *config.Config) {
			enableInboundSIP(cfg)
			cfg.Audit.Dir, cfg.DrainS = dir, 6
		}, "paris", "lyon")
		api := c.backend("lyon", phoneGrants)
		api.do("SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
			Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
				DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: "standup", Pin: "42"},
			}},
			RoomConfig: &livekit.RoomConfiguration{Tags: map[string]string{"maille.regions": "paris"}},
		}}, new(livekit.SIPDispatchRuleInfo))
		first := c.telephone("lyon", "+33601")
		first.press("42")
		time.Sleep(time.Second)
		var next sip.Uri
		if to := first.transferredTo.Load(); to == nil || sip.ParseUri(strings.Trim(*to, "<>"), &next) != nil || next.Host != c.Nodes["paris"].Host.IP().String() {
			t.Errorf("the call was not transferred to Paris, but to %q", next.Host)
			first.close()
			return
		}
		second := c.dialPhone("lyon", "+33601", next)
		first.close()
		time.Sleep(time.Second)
		info := new(livekit.ParticipantInfo)
		api.do("RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: "standup", Identity: "sip_+33601"}, info)
		if info.Region != "paris" {
			t.Errorf("the caller is in %q", info.Region)
		}

		c.Nodes["paris"].Node.Drain(t.Context())
		if to := second.transferredTo.Load(); to != nil {
			t.Errorf("the drain transferred the call to %s", *to)
		}
		if code := dialOut(api, api.trunk("10.1.9.9", "")); code != "failed_precondition" {
			t.Errorf("an outbound call while Paris drains: %q", code)
		}
		second.close()
	})
	files, err := filepath.Glob(filepath.Join(dir, "paris*"))
	check(t, err)
	lines, err := os.ReadFile(files[0])
	check(t, err)
	if !regexp.MustCompile(`"event":"join".*"trunk":"lab".*"address":"10\.1\.\d+\.0/24"`).Match(lines) {
		t.Errorf("the audit log has no join with the trunk's address:\n%s", lines)
	}
}

func TestOutboundCallDestinations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const denied = "10.1.200.1" // no simulated host has this address
		c := StartWith(t, 207, 20*time.Millisecond, func(cfg *config.Config) {
			enableSIP(cfg)
			cfg.Destinations.Deny = config.Prefixes{netip.MustParsePrefix(denied + "/32")}
		}, "paris")
		api, phone := c.backend("paris", phoneGrants), c.carrier("paris")
		defer phone.close()
		phone.silent = true
		create := func(address string) (id, code string) {
			out := new(livekit.SIPOutboundTrunkInfo)
			code = api.call("SIP/CreateSIPOutboundTrunk", &livekit.CreateSIPOutboundTrunkRequest{Trunk: &livekit.SIPOutboundTrunkInfo{
				Address: address, Numbers: []string{`1" <a@b>`}, AuthUsername: "maille", AuthPassword: carrierPassword,
			}}, out)
			return out.SipTrunkId, code
		}
		if _, code := create(denied + ":5060"); code != "permission_denied" {
			t.Errorf("a trunk at a denied address: %q", code)
		}
		trunk, _ := create(phone.address)
		phone.address = denied // in the SDP answer
		if code := dialOut(api, trunk); code != "permission_denied" || !phone.ended.Load() {
			t.Errorf("an answer with a denied RTP address: %q, BYE: %t", code, phone.ended.Load())
		}
		if invite := phone.invite.Load(); invite == nil || invite.From().Address.User != "1%22%20%3Ca%40b%3E" {
			t.Errorf("the trunk's number is not escaped in %v", invite)
		}
	})
}

// panicOnMessage is a log handler that panics on one message.
type panicOnMessage struct {
	slog.Handler
	message *atomic.Value
}

func (h panicOnMessage) Enabled(context.Context, slog.Level) bool { return true }
func (h panicOnMessage) WithAttrs([]slog.Attr) slog.Handler       { return h }

func (h panicOnMessage) Handle(_ context.Context, r slog.Record) error {
	if h.message.CompareAndSwap(r.Message, "") {
		panic("a bug in the log")
	}
	return nil
}

func TestPanickedCallLeavesTheRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var message atomic.Value
		message.Store("")
		c := start(t, 208, 20*time.Millisecond, func(o *node.Options) {
			enableInboundSIP(&o.Config)
			o.Log = slog.New(panicOnMessage{slog.DiscardHandler, &message})
		}, "paris")
		c.ExpectPanics.Store(true)
		api, ann := c.backend("paris", phoneGrants), c.Join("paris", "standup", "ann")
		api.createDispatchRule("standup", "")
		healthy := c.telephone("paris", "+33600")
		defer healthy.close()
		onlyHealthy := func() bool { return len(ann.Participants()) == 1 && ann.Participants()["sip_+33600"] != nil }
		ann.Wait("the first caller", onlyHealthy)
		time.Sleep(time.Second) // until the first call has logged its join

		message.Store("caller joined")
		inbound := c.telephone("paris", "+33601")
		defer inbound.close()
		if time.Sleep(time.Second); !inbound.ended.Load() {
			t.Error("the inbound call got no BYE")
		}
		ann.Wait("the caller to leave", onlyHealthy)

		message.Store("outbound call answered")
		outbound := c.carrier("paris")
		defer outbound.close()
		dialOut(api, api.trunk(outbound.address, carrierPassword))
		if time.Sleep(time.Second); !outbound.ended.Load() {
			t.Error("the outbound call got no BYE")
		}
		ann.Wait("the callee to leave", onlyHealthy)
		if healthy.ended.Load() {
			t.Error("the other call has ended")
		}
	})
}

func TestScopedKeyCannotTransferOverAnotherTrunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 209, 20*time.Millisecond, func(cfg *config.Config) {
			enableInboundSIP(cfg)
			if cfg.Region == "lyon" { // so that the same key can act as the operator in Paris
				cfg.Scopes = config.Scopes{{Name: "meet", Keys: []string{apiKey}, Rooms: []string{"standup"}}}
			} else {
				cfg.Scopes = config.Scopes{{Name: "meet", Keys: []string{"other"}, Rooms: []string{"standup"}}}
			}
		}, "paris", "lyon")
		c.backend("paris", phoneGrants).createDispatchRule("standup", "")
		phone := c.telephone("paris", "+33601")
		defer phone.close()
		time.Sleep(time.Second)
		code := c.backend("lyon", phoneGrants).call("SIP/TransferSIPParticipant", &livekit.TransferSIPParticipantRequest{
			RoomName: "standup", ParticipantIdentity: "sip_+33601", TransferTo: "tel:+331",
		}, new(emptypb.Empty))
		if code != "permission_denied" || phone.transferredTo.Load() != nil {
			t.Errorf("the transfer returned %q", code)
		}
	})
}
