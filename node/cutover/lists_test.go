package cutover

import (
	"bytes"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node/config"
	"maille/proto/livekit"
)

func TestMergeKeepsUnknownJSONFieldsAndAppliesTheScope(t *testing.T) {
	scopes := config.Scopes{{Name: "justice", Keys: []string{"key"}, Rooms: []string{"j-*"}}}
	m := merger{listType: lists[listRooms], json: true, visible: visibleTo(scopes, "key")}
	got, err := m.merge([]byte(`{"rooms":[{"sid":"A","name":"j-1"}]}`),
		[]byte(`{"rooms":[{"sid":"B","name":"j-2","future":1},{"sid":"C","name":"health"},null],"total":2}`))
	if want := `{"rooms":[{"sid":"A","name":"j-1"},{"sid":"B","name":"j-2","future":1}],"total":2}`; err != nil || string(got) != want {
		t.Errorf("%s, %v", got, err)
	}
}

func TestMergedPageHasTheFirstIDsOfBothSides(t *testing.T) {
	unknown := protowire.AppendVarint(protowire.AppendTag(nil, 999, protowire.VarintType), 1)
	encode := func(ids ...string) []byte {
		list := new(livekit.ListSIPDispatchRuleResponse)
		for _, id := range ids {
			rule := &livekit.SIPDispatchRuleInfo{SipDispatchRuleId: id}
			rule.ProtoReflect().SetUnknown(unknown)
			list.Items = append(list.Items, rule)
		}
		b, _ := proto.Marshal(list)
		return b
	}
	m := merger{listType: lists[listRules], visible: visibleTo(nil, ""), page: &livekit.Pagination{Limit: 3}}
	got, err := m.merge(encode("b", "d", "f"), slices.Concat(encode("a", "", "c", "e"), unknown))
	if want := slices.Concat(encode("a", "b", "c"), unknown); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%q, %v", got, err)
	}
}

func FuzzMerge(f *testing.F) {
	f.Add([]byte(`{"items":[{"egress_id":"a"}]}`), true)
	f.Add([]byte("null"), true)
	f.Add([]byte("\x0a\x03\x0a\x01a\x12"), false)
	f.Fuzz(func(t *testing.T, theirs []byte, json bool) {
		m := merger{listType: lists[listEgress], json: json, visible: visibleTo(nil, "")}
		merged, err := m.merge(nil, theirs)
		if err != nil {
			return
		}
		if _, err := m.merge(merged, merged); err != nil {
			t.Errorf("%q has become the invalid %q: %v", theirs, merged, err)
		}
	})
}
