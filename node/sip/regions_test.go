package sip

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/emiago/sipgo/sip"

	"maille/node/auth"
	"maille/node/feature"
	"maille/proto/livekit"
)

func inParis(d *feature.Deps) {
	d.Config.Region = "paris"
	d.Config.Room.Presets = map[string]*livekit.RoomConfiguration{
		"plain": {}, "lyon": {Tags: map[string]string{"maille.regions": "lyon"}}, "france": {Tags: map[string]string{"maille.regions": "lyon,paris"}},
	}
}

func limitedTo(regions string) string {
	return fmt.Sprintf(`,"room_config":{"tags":{"maille.regions":%q}}`, regions)
}

func TestRuleWithInvalidRegionsIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFixture(t).start("paris", withoutPorts, inParis)
		for _, more := range []string{limitedTo(" , "), limitedTo("paris;lyon"), `,"room_preset":"unknown"`, `,"room_preset":"lyon"` + limitedTo("paris")} {
			if _, e := n.call("CreateSIPDispatchRule", ruleJSON("standup", "", more)); e["code"] != "invalid_argument" {
				t.Errorf("%s: %v", more, e)
			}
		}
	})
}

func TestRuleKeepsRegionLimit(t *testing.T) {
	for more, want := range map[string]string{
		limitedTo("lyon"):                                   "", // the call is refused
		`,"room_preset":"lyon"`:                             "",
		`,"room_preset":"plain"` + limitedTo("lyon"):        "",
		`,"room_preset":"lyon"` + limitedTo("lyon,paris"):   "",
		`,"room_preset":"plain"` + limitedTo("paris"):       "[paris]",
		`,"room_preset":"france"` + limitedTo("nice,paris"): "[paris]",
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			n := f.start("paris", withPorts, inParis)
			n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", "", more))
			p := f.newPhone(n, 0, 0)
			code := p.dial(pcmu, "")
			if want == "" {
				if code != sip.StatusServiceUnavailable || p.last.GetHeader("Retry-After") != nil || n.joined() != "" {
					t.Errorf("%s: status %d, joined %q", more, code, n.joined())
				}
			} else if got := fmt.Sprint(auth.Regions(n.lastJoin().config)); got != want {
				t.Errorf("%s: the room is limited to %s, want %s", more, got, want)
			}
		})
	}
}

func TestCallEndsIfNoNodeIsInTheRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.start("paris", withPorts, inParis)
		f.start("brest", withPorts)
		n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", "42", limitedTo("lyon")))
		p := f.newPhone(n, sip.StatusAccepted, 0)
		if p.dial(pcmu, "42"); len(p.drain(sip.BYE)) != 1 || n.joined() != "" {
			t.Errorf("the call was not ended, and joined %q", n.joined())
		}
	})
}
