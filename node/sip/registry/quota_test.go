package registry

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/config"
	"maille/node/store/storetest"
	"maille/proto/livekit"
)

func TestRoomQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		var last string
		for i := range maxRoomRules {
			last = must(n.create(fmt.Sprint(i)))
		}
		if _, err := n.create("x"); status.Code(err) != codes.ResourceExhausted {
			t.Errorf("one more rule: %v", err)
		}
		if err := n.setPIN(last, "x"); err != nil {
			t.Errorf("an update in a full room: %v", err)
		}
	})
}

func TestScopeQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c config.Config
		for i := range 255 { // each gets 390 rules and 256 KiB
			name := fmt.Sprint(i)
			c.Scopes = append(c.Scopes, config.Scope{Name: name, Keys: []string{name}, Rooms: []string{name}, SIPTrunks: []string{name}})
		}
		n := startNodeWith(t, storetest.Network(t), "paris", t.TempDir(), c)
		create := func(key string, pin, size int) (*livekit.SIPDispatchRuleInfo, error) {
			rule := direct(fmt.Sprint(pin))
			rule.Rule.GetDispatchRuleDirect().RoomName, rule.Metadata = key, strings.Repeat("x", size)
			defer synctest.Wait()
			return n.createRule(api.WithKey(t.Context(), key), &livekit.CreateSIPDispatchRuleRequest{DispatchRule: rule})
		}
		for key, tt := range map[string]struct{ size, rules int }{"0": {0, 390}, "1": {60 << 10, 4}} {
			var last *livekit.SIPDispatchRuleInfo
			for pin := range tt.rules {
				last = must(create(key, pin, tt.size))
			}
			if _, err := create(key, -1, tt.size); status.Code(err) != codes.ResourceExhausted {
				t.Errorf("scope %s, one more rule: %v", key, err)
			}
			if err := n.delete(last.SipDispatchRuleId); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if rule, err := create(key, -2, tt.size); err != nil || len(rule.ProtoReflect().GetUnknown()) > 0 {
				t.Errorf("scope %s, after a deletion: %v", key, err)
			}
		}
	})
}
