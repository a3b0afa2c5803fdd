package sip

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"unicode"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/feature"
)

func TestInboundTextIsDecoded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, c := newFixture(t), withPorts
		c.Trunks = nil
		n := f.start("paris", c)
		n.mustCall("CreateSIPInboundTrunk", `{"trunk":{"allowed_addresses":["`+phoneIP+`"],"include_headers":"SIP_ALL_HEADERS"}}`)
		n.mustCall("CreateSIPDispatchRule", `{"rule":{"dispatch_rule_callee":{"room_prefix":"desk"}}}`)
		synctest.Wait()
		p := f.newPhone(n, 0, 0)
		p.from, p.called, p.headers = "Ren\xe9\x1b", "caf\xe9\x00", []string{"X-Name: \"Zo\xeb \x80\" é\x07", "X-\xff: 1"}
		p.dial(pcmu, "")
		info := n.lastJoin().who.Info
		if _, err := proto.Marshal(info); err != nil {
			t.Error(err)
		}
		if info.Name != "Phone René" || n.joined() != "desk_café" || info.Attributes["sip.h.x-name"] != `"Zoë €" é` {
			t.Errorf("name %q, room %q, attributes %q", info.Name, n.joined(), info.Attributes)
		}
		if text := fmt.Sprint(info.Identity, info.Attributes); strings.ContainsFunc(text, unicode.IsControl) {
			t.Errorf("control characters in %q", text)
		}
	})
}

func TestReasonPhraseIsDecodedAndLimited(t *testing.T) {
	s := status.Convert(responseError(sip.NewResponse(sip.StatusBusyHere, "Occup\xe9\x1b\n "+strings.Repeat("é", 1000))))
	if _, err := proto.Marshal(s.Proto()); err != nil || !strings.HasPrefix(s.Message(), "sip status 486: Occupé é") || len(s.Message()) > 2*maxNumber {
		t.Errorf("%q: %v", s.Message(), err)
	}
}

func TestInvalidFieldsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFixture(t).start("paris", withPorts)
		const inbound, outbound = `{"trunk":{"allowed_addresses":["10.9.0.1"],%s}}`, `{"trunk":{"address":"10.9.0.1","numbers":["1"],%s}}`
		common := []string{`"auth_username":"a\r\nX: 1"`, `"media_encryption":9`, `"media":{"encryption":9}`}
		for _, ignored := range []string{
			`"headers":{"X-A":"1\r\nRoute: x"}`, `"headers":{"From":"1"}`, `"attributes_to_headers":{"a":"X\n"}`, `"include_headers":9`,
			`"media":{"only_listed_codecs":true,"codecs":[{"name":"G729"}]}`,
		} {
			n.mustCall("CreateSIPOutboundTrunk", fmt.Sprintf(outbound, ignored))
		}
		if sent := headers(map[string]string{"X-A": "1\r\nRoute: x", "From": "1", "X\n": "1", "X-B": "2"}); len(sent) != 1 {
			t.Errorf("a call sends the headers %v", sent)
		}
		for _, tt := range []struct {
			method, format string
			fields         []string
		}{
			{"CreateSIPInboundTrunk", inbound, append([]string{`"auth_realm":"a\r\n"`, `"numbers":["\u0000"]`}, common...)},
			{"CreateSIPOutboundTrunk", outbound, append([]string{`"from_host":"a>\r\nX: 1"`, `"from_host":"a;maddr=b"`, `"transport":9`}, common...)},
			{"CreateSIPOutboundTrunk", `{"trunk":{%s}}`, []string{`"address":"a\r\nX:1","numbers":["1"]`, `"address":"a","numbers":["1\r\nX: 1"]`}},
			{"CreateSIPParticipant", `{"sip_trunk_id":"ST_1","sip_call_to":"1","room_name":"a",%s}`, []string{
				`"dtmf":"` + strings.Repeat("1", 129) + `"`, `"media_encryption":9`,
				`"participant_attributes":{"a":"` + strings.Repeat("a", 64<<10) + `"}`,
			}},
			{"CreateSIPDispatchRule", `{"rule":{"dispatch_rule_direct":{%s}}}`, []string{
				`"room_name":"` + strings.Repeat("a", 257) + `"`, `"room_name":"a","pin":"` + strings.Repeat("1", 33) + `"`,
			}},
		} {
			for _, field := range tt.fields {
				if _, e := n.call(tt.method, fmt.Sprintf(tt.format, field)); e["code"] != "invalid_argument" {
					t.Errorf("%s with %.80s: %v %v", tt.method, field, e["code"], e["msg"])
				}
			}
		}
	})
}

func TestRefusedCallsAreAudited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, refused := newFixture(t), make(chan feature.RefusedCall, 10)
		n := f.start("paris", twoTrunks(), func(d *feature.Deps) { d.Events.SubscribeRefusedCalls(func(c feature.RefusedCall) { refused <- c }) })
		p := f.newPhone(n, 0, 0)
		p.send("INVITE", "unknown", 1, nil, "application/sdp", "")
		p.drain(sip.BYE)
		p.called = "1"
		p.dial(pcmu, "42#")
		var got []string
		for len(refused) > 0 {
			got = append(got, fmt.Sprint(<-refused))
		}
		if want := "[{10.1.0.1 false   unknown trunk} {10.1.0.1 false a  unknown PIN}]"; fmt.Sprint(got) != want {
			t.Errorf("%v, want %s", got, want)
		}
	})
}
