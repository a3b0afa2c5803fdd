package sip

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/feature"
)

// scopedNode has the trunk a for Meet, the trunk b for Element, and the trunk shared for both.
type scopedNode struct{ *testNode }

func (f *fixture) startScoped() scopedNode {
	c := twoTrunks()
	c.Trunks = append(c.Trunks, config.SIPTrunks{{Name: "shared", Addresses: []string{phoneIP}, Numbers: []string{"3"}}}...)
	return scopedNode{f.start("paris", c, func(d *feature.Deps) {
		d.Config.Scopes = config.Scopes{
			{Name: "element", Keys: []string{element}, Rooms: []string{"el-*", "meet-lent_*"}, SIPTrunks: []string{"b", "shared"}},
			{Name: "meet", Keys: []string{meet}, Rooms: []string{"meet-*", "m_*"}, SIPTrunks: []string{"a", "shared", "meet-*"}},
		}
	})}
}

// want calls the API with a key, and checks the error code, which is "" for success.
func (n scopedNode) want(code, key, method, body string) map[string]any {
	n.t.Helper()
	_, out := n.callAs(key, &auth.Grants{SIPAdmin: true, SIPCall: true, RoomAdmin: true, Room: "meet-1"}, method, body)
	if got, _ := out["code"].(string); got != code {
		n.t.Errorf("%s by %s with %.200s: %.200s, want %q", method, key, body, fmt.Sprint(out), code)
	}
	return out
}

func (n scopedNode) count(key, method string) int {
	items, _ := n.want("", key, method, `{}`)["items"].([]any)
	return len(items)
}

func TestScopeLimitsTrunks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFixture(t).startScoped()
		for kind, fields := range map[string]string{"Inbound": `"allowed_addresses":["10.9.0.1"]`, "Outbound": `"address":"` + phoneIP + `","numbers":["+331"]`} {
			trunk := func(name string) string {
				return fmt.Sprintf(`{"trunk":{"name":%q,"auth_username":"u","auth_password":"hidden",%s}}`, name, fields)
			}
			id := func(name string) string {
				return fmt.Sprintf(`{"sip_trunk_id":%q`, n.want("", operator, "CreateSIP"+kind+"Trunk", trunk(name))["sip_trunk_id"])
			}
			own, other := id("meet-1"), id("other")
			n.want("permission_denied", meet, "CreateSIP"+kind+"Trunk", trunk("meet-2"))
			n.want("permission_denied", meet, "UpdateSIP"+kind+"Trunk", own+`,"update":{"name":"x"}}`)
			n.want("permission_denied", meet, "DeleteSIPTrunk", own+"}")
			n.want("not_found", meet, "GetSIP"+kind+"Trunk", other+"}")
			if got := n.want("", meet, "GetSIP"+kind+"Trunk", own+"}"); strings.Contains(fmt.Sprint(got), "hidden") {
				t.Errorf("the password is in %v", got)
			}
			if got := n.count(meet, "ListSIP"+kind+"Trunk"); got != 1 {
				t.Errorf("Meet sees %d %s trunks", got, kind)
			}
			if kind == "Outbound" {
				const call = `,"sip_call_to":"+336","room_name":"meet-1"}`
				n.want("not_found", meet, "CreateSIPParticipant", other+call)
				n.want("aborted", meet, "CreateSIPParticipant", own+call) // errFakeRoom
			}
		}
		if own, all := n.count(meet, "ListSIPTrunk"), n.count(operator, "ListSIPTrunk"); own != 2 || all != 4 {
			t.Errorf("Meet sees %d trunks, and the operator %d", own, all)
		}
	})
}

func TestScopeLimitsRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFixture(t).startScoped()
		const create = "CreateSIPDispatchRule"
		prefix := func(kind, fields string) string { return `{"rule":{"dispatch_rule_` + kind + `":{` + fields + `}}}` }
		for _, denied := range []string{
			ruleJSON("el-1", "1", ""),
			ruleJSON("nobodys", "1", ""),
			ruleJSON("meet-1", "1", `,"trunk_ids":["a","b"]`),
			ruleJSON("meet-1", "", `,"trunk_ids":["shared"]`),
			prefix("individual", `"pin":"1"`),
			prefix("individual", `"pin":"1","room_prefix":"meet"`),
			prefix("individual", `"pin":"1","room_prefix":"meet-lent"`),
			prefix("callee", `"pin":"1","room_prefix":"m"`), // an empty number leads to the room m
		} {
			n.want("permission_denied", meet, create, denied)
		}
		n.want("", meet, create, prefix("individual", `"pin":"1","room_prefix":"m"`))
		n.want("", meet, create, prefix("callee", `"pin":"2","room_prefix":"meet-"`))

		id := func(key, body string) string {
			return fmt.Sprintf(`{"sip_dispatch_rule_id":%q`, n.want("", key, create, body)["sip_dispatch_rule_id"])
		}
		own, other := id(meet, ruleJSON("meet-1", "3", "")), id(element, ruleJSON("el-1", "4", ""))
		n.want("not_found", meet, "UpdateSIPDispatchRule", other+`,"update":{"rule":{"dispatch_rule_direct":{"room_name":"meet-1","pin":"4"}}}}`)
		n.want("not_found", meet, "DeleteSIPDispatchRule", other+"}")
		n.want("permission_denied", meet, "UpdateSIPDispatchRule", own+`,"update":{"trunk_ids":{"add":["b"]}}}`)
		if e := n.want("already_exists", meet, create, ruleJSON("meet-1", "4", "")); strings.Contains(fmt.Sprint(e), "SDR_") {
			t.Errorf("the error names Element's rule: %v", e)
		}
		n.want("already_exists", meet, create, ruleJSON("meet-1", "4", `,"numbers":["3"]`)) // it would take Element's callers
		n.want("", meet, create, ruleJSON("meet-1", "4", `,"trunk_ids":["a"]`))
		n.want("", meet, "DeleteSIPDispatchRule", own+"}")
		if own, all := n.count(meet, "ListSIPDispatchRule"), n.count(operator, "ListSIPDispatchRule"); own != 3 || all != 4 {
			t.Errorf("Meet sees %d rules, and the operator %d", own, all)
		}
	})
}

func TestScopedRuleMatchesOnlyItsTrunks(t *testing.T) {
	for name, tt := range map[string]struct{ key, pin, called, want string }{
		"its own trunk":            {meet, "42", "1", "meet-1"},
		"a shared trunk":           {meet, "42", "3", "meet-1"},
		"another scope's trunk":    {meet, "42", "2", ""},
		"no PIN on its own trunk":  {meet, "", "1", "meet-1"},
		"no PIN on a shared trunk": {meet, "", "3", ""},
		"a key without a scope":    {operator, "42", "2", "meet-1"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				n := f.startScoped()
				rule := n.want("", tt.key, "CreateSIPDispatchRule", ruleJSON("meet-1", tt.pin, ""))
				n.want("", operator, "UpdateSIPDispatchRule", fmt.Sprintf(`{"sip_dispatch_rule_id":%q,"update":{"name":"x"}}`, rule["sip_dispatch_rule_id"]))
				p := f.newPhone(n.testNode, 0, 0)
				p.called = tt.called
				if p.dial(pcmu, tt.pin+"#"); n.joined() != tt.want {
					t.Errorf("the caller joined %q, want %q", n.joined(), tt.want)
				}
			})
		})
	}
}
