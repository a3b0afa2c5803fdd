package sip

import (
	"strings"
	"testing"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/sip/siptext"
	"maille/proto/livekit"
)

func TestOutboundCallValidation(t *testing.T) {
	good := func() *livekit.CreateSIPParticipantRequest {
		return &livekit.CreateSIPParticipantRequest{SipTrunkId: "ST_1", SipCallTo: "+33612345678", RoomName: "standup", Headers: map[string]string{"X-A": "1"}}
	}
	if err := checkCall(good()); err != nil {
		t.Error(err)
	}
	for name, spoil := range map[string]func(*livekit.CreateSIPParticipantRequest){
		"no trunk":             func(q *livekit.CreateSIPParticipantRequest) { q.SipTrunkId = "" },
		"no number":            func(q *livekit.CreateSIPParticipantRequest) { q.SipCallTo = "" },
		"no room":              func(q *livekit.CreateSIPParticipantRequest) { q.RoomName = "" },
		"another address":      func(q *livekit.CreateSIPParticipantRequest) { q.SipCallTo = "a@example.com" },
		"a parameter":          func(q *livekit.CreateSIPParticipantRequest) { q.SipCallTo = "a;maddr=192.0.2.1" },
		"a header in the name": func(q *livekit.CreateSIPParticipantRequest) { q.DisplayName = new("a\r\nRoute: <sip:b>") },
		"a header in another":  func(q *livekit.CreateSIPParticipantRequest) { q.Headers["X-A"] = "1\r\nRoute: <sip:b>" },
		"a route":              func(q *livekit.CreateSIPParticipantRequest) { q.Headers["Route"] = "<sip:b>" },
		"a header with spaces": func(q *livekit.CreateSIPParticipantRequest) { q.Headers["X A"] = "1" },
	} {
		q := good()
		spoil(q)
		if err := checkCall(q); status.Code(err) != codes.InvalidArgument {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestHeadersBecomeAttributes(t *testing.T) {
	all := []sip.Header{
		sip.NewHeader("X-Account", "7"), sip.NewHeader("Subject", "s"), sip.NewHeader("Authorization", "secret"), sip.NewHeader("X-Long", strings.Repeat("x", siptext.MaxHeader+1)),
	}
	for _, tc := range []struct {
		which livekit.SIPHeaderOptions
		want  string
	}{
		{livekit.SIPHeaderOptions_SIP_NO_HEADERS, "account=7"},
		{livekit.SIPHeaderOptions_SIP_X_HEADERS, "account=7 sip.h.x-account=7"},
		{livekit.SIPHeaderOptions_SIP_ALL_HEADERS, "account=7 sip.h.subject=s sip.h.x-account=7"},
	} {
		var got []string
		for _, h := range headers(toAttributes(all, map[string]string{"x-account": "account"}, tc.which)) {
			got = append(got, h.Name()+"="+h.Value())
		}
		if text := strings.Join(got, " "); text != tc.want {
			t.Errorf("%v: %s, want %s", tc.which, text, tc.want)
		}
	}
}

func TestDTMFSender(t *testing.T) {
	var s dtmfSender
	s.add("1w#xAdWеE")
	heard, frames := "", 0
	for s.queue != "" {
		if key, frame, ok := s.next(); ok && frame == 0 {
			heard += string(key)
		}
		frames++
	}
	if want := 4*(digitFrames+gapFrames) + 2*waitFrames; heard != "1#ad" || frames != want {
		t.Errorf("%q in %d frames, want 1#ad in %d", heard, frames, want)
	}
	s.add(strings.Repeat("1", 10*maxQueuedDigits))
	if len(s.queue) > maxQueuedDigits {
		t.Errorf("%d keys wait", len(s.queue))
	}
}
