package integration

import (
	"encoding/base64"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"maille/bench/fasttest"
	"maille/proto/livekit"
)

// The request enters through a node that does not run the call. Its ringing timeout exceeds every default.
func TestRequestsOwnRingingTimeoutApplies(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		const ringing = 190 * time.Second
		c := StartWith(t, 241, 20*time.Millisecond, enableInboundSIP, "paris", "lyon")
		api := c.backend("lyon", phoneGrants)
		api.createDispatchRule("standup", "")
		time.Sleep(time.Second)
		caller, callee := c.telephone("paris", "+33601"), c.carrier("paris") // the caller's trunk accepts REFER, and reports nothing
		defer caller.close()
		defer callee.close()
		callee.ended.Store(true) // it never answers, so it has no call to hang up
		time.Sleep(time.Second)
		trunk, start := api.trunk(callee.address, carrierPassword), time.Now()
		wantTimeout := func(what, code, want string) {
			if took := time.Since(start); code != want || took < ringing || took > ringing+5*time.Second {
				t.Errorf("%s: %q after %v", what, code, took)
			}
		}
		dialer, dialled := c.backend("lyon", phoneGrants), make(chan struct{})
		go func() {
			defer close(dialled)
			wantTimeout("call", dialer.call("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
				SipTrunkId: trunk, SipCallTo: "away", RoomName: "standup", WaitUntilAnswered: true, RingingTimeout: durationpb.New(ringing),
			}, new(livekit.SIPParticipantInfo)), "canceled")
		}()
		wantTimeout("transfer", api.call("SIP/TransferSIPParticipant", &livekit.TransferSIPParticipantRequest{
			RoomName: "standup", ParticipantIdentity: "sip_+33601", TransferTo: "tel:+331", RingingTimeout: durationpb.New(ringing),
		}, new(livekit.TransferSIPParticipantResponse)), "deadline_exceeded")
		<-dialled

		encoded, err := base64.StdEncoding.DecodeString(api.meta["error_details"])
		check(t, err)
		details, failure := new(status.Status), new(livekit.SIPTransferError)
		check(t, proto.Unmarshal(encoded, details))
		for _, d := range details.Details {
			if d.MessageIs(failure) {
				check(t, d.UnmarshalTo(failure))
			}
		}
		if api.meta["sip_status_code"] != "408" || failure.Reason != livekit.SIPTransferReason_STR_RINGING_TIMEOUT || failure.TransferId != api.meta["sip_transfer_id"] {
			t.Errorf("the transfer's error has the metadata %v and the detail %v", api.meta, failure)
		}
	})
}

// withHeader adds a header to each request.
type withHeader struct {
	http.RoundTripper
	name, value string
}

func (h withHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set(h.name, h.value)
	return h.RoundTripper.RoundTrip(r)
}

func TestPhoneRingsWhileTheRequestWaits(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 242, 20*time.Millisecond, enableSIP, "paris")
		api, callee := c.backend("paris", phoneGrants), c.carrier("paris")
		defer callee.close()
		callee.ended.Store(true) // it never answers, so it has no call to hang up
		api.http.Transport = withHeader{api.http.Transport, "X-Twirp-Timeout-Ms", "100000"}
		trunk, start := api.trunk(callee.address, carrierPassword), time.Now()
		code := api.call("SIP/CreateSIPParticipant", &livekit.CreateSIPParticipantRequest{
			SipTrunkId: trunk, SipCallTo: "away", RoomName: "standup", WaitUntilAnswered: true,
		}, new(livekit.SIPParticipantInfo))
		if took := time.Since(start); code == "" || (took-100*time.Second).Abs() > time.Second {
			t.Errorf("%q after %v, want an error after 100 s", code, took)
		}
		c.waitFor(waitTimeout, "a CANCEL", callee.canceled.Load)
	})
}
