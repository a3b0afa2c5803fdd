package sip

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/auth"
	"maille/node/cluster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// La Suite Meet creates a rule with a PIN for each room, looks it up by name and deletes it.
func TestDispatchRules(t *testing.T) { synctest.Test(t, testDispatchRules) }

func testDispatchRules(t *testing.T) {
	call := newFixture(t).start("paris", withoutPorts).call
	if code, e := call("CreateSIPDispatchRule", `{"name":"a"}`); code != 400 || e["code"] != "invalid_argument" {
		t.Errorf("a rule without a room: %d %v", code, e)
	}
	const rule = `{"name":"a","rule":{"dispatch_rule_direct":{"room_name":"a","pin":"1234"}}}`
	_, made := call("CreateSIPDispatchRule", rule)
	id, _ := made["sip_dispatch_rule_id"].(string)
	if !strings.HasPrefix(id, "SDR_") {
		t.Fatalf("created %v", made)
	}
	if code, e := call("CreateSIPDispatchRule", rule); code != 409 || e["code"] != "already_exists" {
		t.Errorf("the same PIN again: %d %v", code, e)
	}
	if code, _ := call("CreateSIPDispatchRule", strings.Replace(rule, "1234", "5678", 1)); code != 200 {
		t.Errorf("another PIN: %d", code)
	}
	for _, tt := range []struct{ update, trunks string }{
		{`{"trunk_ids":{"set":["a","b"]},"name":"new","attributes":{"x":"1","y":"2"}}`, "[a b]"},
		{`{"trunk_ids":{"add":["b","c"],"remove":["a","d"]},"attributes":{"x":""}}`, "[b c]"},
		{`{"metadata":"m"}`, "[b c]"},
		{`{"trunk_ids":{}}`, "invalid_argument"},
		{`{"trunk_ids":{"clear":true,"add":["a"]}}`, "invalid_argument"},
		{`{"trunk_ids":{"set":["a"],"remove":["b"]}}`, "invalid_argument"},
		{`{"trunk_ids":{"add":[""]}}`, "invalid_argument"},
		{`{"trunk_ids":{"clear":true}}`, "[]"},
	} {
		_, r := call("UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`","update":`+tt.update+`}`)
		if r["code"] == nil && fmt.Sprint(r["trunk_ids"]) == tt.trunks && r["name"] == "new" && fmt.Sprint(r["rule"]) == fmt.Sprint(made["rule"]) {
			continue
		}
		if r["code"] != tt.trunks {
			t.Errorf("%s: %v, want %s", tt.update, r, tt.trunks)
		}
	}
	if _, r := call("UpdateSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`","update":{}}`); fmt.Sprint(r["attributes"]) != "map[y:2]" || r["metadata"] != "m" {
		t.Errorf("after the updates: %v", r)
	}
	if _, l := call("ListSIPDispatchRule", `{}`); len(l["items"].([]any)) != 2 {
		t.Errorf("rules: %v", l)
	}
	if _, deleted := call("DeleteSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`"}`); deleted["name"] != "new" {
		t.Errorf("deleted %v", deleted)
	}
	if code, _ := call("DeleteSIPDispatchRule", `{"sip_dispatch_rule_id":"`+id+`"}`); code != 404 {
		t.Errorf("deleted twice: %d", code)
	}
}

func TestGrants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFixture(t).start("paris", withoutPorts)
		for method, grants := range map[string]*auth.Grants{
			"CreateSIPParticipant":   {SIPAdmin: true},
			"TransferSIPParticipant": {SIPCall: true, RoomAdmin: true, Room: "review"},
			"ListSIPDispatchRule":    {SIPCall: true},
		} {
			if code, e := n.callWith(grants, method, `{"room_name":"standup"}`); code != 401 || e["code"] != "unauthenticated" {
				t.Errorf("%s: %d %v", method, code, e)
			}
		}
	})
}

// A node without SIP ports forwards an outbound call, which needs no quorum, to a node that has them.
func TestOutboundCallIsForwarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		brest, paris := f.start("brest", withoutPorts), f.start("paris", withPorts)
		_, trunk := brest.call("CreateSIPOutboundTrunk", `{"trunk":{"address":"`+phoneIP+`","numbers":["+331"]}}`)
		request := fmt.Sprintf(`{"sip_trunk_id":%q,"sip_call_to":"+336","room_name":"standup"}`, trunk["sip_trunk_id"])
		if _, e := brest.call("CreateSIPParticipant", request); e["code"] != "failed_precondition" {
			t.Errorf("no node with SIP ports serves the room: %v", e)
		}
		for _, node := range []string{"brest", "paris"} {
			f.net.Apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: "standup", Sid: "RM_1", Region: node, Node: node}}})
		}
		f.net.SetQuorum(false)
		if _, e := brest.call("CreateSIPParticipant", request); e["msg"] != status.Convert(errFakeRoom).Message() || paris.joined() != "standup" {
			t.Errorf("the call did not reach the room on paris: %v", e)
		}
		paris.Leave()
		if _, e := brest.call("CreateSIPParticipant", request); e["code"] != "failed_precondition" {
			t.Errorf("after paris has left: %v", e)
		}
	})
}

func TestTransferAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		brest, paris := f.start("brest", withoutPorts), f.start("paris", withoutPorts)
		transfer := func(local error) error {
			paris.local = local
			_, err := transferMethod.Call(t.Context(), brest.deps.Cluster, "paris", cluster.Scope{Room: "standup", Epoch: 1},
				&livekit.TransferSIPParticipantRequest{RoomName: "standup", ParticipantIdentity: "ann", TransferTo: "tel:+331"})
			return err
		}
		if err := transfer(cluster.ErrAbsent); !errors.Is(err, cluster.ErrAbsent) {
			t.Errorf("the room is not open: %v", err)
		}
		if to, ok := errors.AsType[*cluster.Redirect](transfer(&cluster.Redirect{Node: "lyon"})); !ok || to.Node != "lyon" {
			t.Errorf("the participant is on another node: %v", to)
		}
		if err := transfer(nil); status.Code(err) != codes.FailedPrecondition {
			t.Errorf("the participant has no call: %v", err)
		}
	})
}

func TestSpecificRuleBesideDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.start("paris", twoTrunks())
		p := f.newPhone(n, 0, 0)
		p.called = "1"
		// Each rule is more specific than the one before, and the room names sort the other way.
		for room, fields := range []string{
			"", `,"numbers":["1","2"]`, `,"numbers":["1"],"inbound_numbers":["+33601"]`, `,"trunk_ids":["a"]`, `,"trunk_ids":["a"],"inbound_numbers":["33601"]`,
		} {
			id := n.mustCall("CreateSIPDispatchRule", ruleJSON(fmt.Sprint(room), "", fields))["sip_dispatch_rule_id"]
			if p.dial(pcmu, ""); n.lastJoin().who.Info.Attributes["sip.ruleID"] != id {
				t.Errorf("the rule with %s did not win", fields)
			}
			if code, _ := n.call("CreateSIPDispatchRule", ruleJSON("again", "", fields)); code != 409 {
				t.Errorf("a second rule with %s: status %d", fields, code)
			}
		}
		if code, _ := n.call("CreateSIPDispatchRule", ruleJSON("again", "", `,"numbers":["2","3"]`)); code != 409 {
			t.Errorf("a rule that shares one number: status %d", code)
		}
	})
}
