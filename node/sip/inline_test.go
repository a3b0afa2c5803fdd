package sip

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/node/feature"
)

func inlineCall(hostname, more string) string {
	return fmt.Sprintf(`{"trunk":{"hostname":%q,"auth_username":"u","auth_password":"hidden"%s},"sip_number":"+331","sip_call_to":"+336","room_name":"meet-1"}`, hostname, more)
}

// Package bench/integration places a whole call through an inline trunk.
func TestInlineTrunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withPorts
		c.Trunks = nil
		n := scopedNode{newFixture(t).start("paris", c, func(d *feature.Deps) {
			d.Config.Scopes = config.Scopes{
				{Name: "meet", Keys: []string{meet}, Rooms: []string{"meet-*"}, SIPTrunks: []string{"*", "inline:" + phoneIP}},
			}
		})}
		const dialed = "aborted" // errFakeRoom
		for _, tt := range []struct{ code, key, body string }{
			{dialed, operator, inlineCall("10.9.0.1:5070", `,"transport":"SIP_TRANSPORT_TCP"`)},
			{dialed, meet, inlineCall(phoneIP, "")},
			{"permission_denied", meet, inlineCall("10.9.0.1", "")},
			{"invalid_argument", operator, inlineCall("", "")},
			{"invalid_argument", operator, inlineCall("u:hidden@"+phoneIP, "")},
			{"invalid_argument", operator, inlineCall(phoneIP, `,"from_host":"a\r\nX: 1"`)},
			{dialed, operator, inlineCall(phoneIP, `,"attributes_to_headers":{"a":"Route"}`)},
			{"invalid_argument", operator, strings.Replace(inlineCall(phoneIP, ""), "+331", "", 1)},
		} {
			if out := n.want(tt.code, tt.key, "CreateSIPParticipant", tt.body); strings.Contains(fmt.Sprint(out), "hidden") || n.logged("hidden") {
				t.Errorf("the password is in the log or in %v", out)
			}
		}
		if time.Sleep(2 * listenRetryInterval); n.count(operator, "ListSIPTrunk") != 0 || !n.logged("stopped listening") {
			t.Error("the trunk was stored, or the ports stayed open")
		}
	})
}
