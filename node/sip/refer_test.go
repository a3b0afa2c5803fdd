package sip

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"maille/node/cluster"
	"maille/proto/livekit"
)

// referStage is a call whose trunk is asked for transfers.
type referStage struct {
	*stage
	trunk *peer
	leg   *leg
}

// pendingTransfer is a call of the API, and its REFER.
type pendingTransfer struct {
	refer  message
	result chan string
}

func runReferStage(t *testing.T, test func(*testing.T, *referStage)) {
	runStage(t, func(t *testing.T, s *stage) {
		r := &referStage{stage: s, trunk: s.peer("UDP", trunkAddr)}
		r.leg = r.trunk.invite(newLeg())
		s.eachCall(func(c *call) { c.active.Store(&membership{room: "standup", identity: "ann"}) })
		test(t, r)
	})
}

// request calls the API. The result is the error code, the reason and the SIP status.
func (r *referStage) request(to string, ringing time.Duration) chan string {
	result := make(chan string, 1)
	go func() {
		res, err := r.node.transferCall(r.t.Context(), cluster.Scope{}, &livekit.TransferSIPParticipantRequest{
			RoomName: "standup", ParticipantIdentity: "ann", TransferTo: to, RingingTimeout: durationpb.New(ringing),
		})
		meta := map[string]string{}
		if err == nil {
			meta = map[string]string{"sip_transfer_reason": res.Reason.String(), "sip_transfer_id": res.TransferId, "sip_status_code": fmt.Sprint(int(res.GetSipStatus().GetCode()))}
		}
		for _, d := range status.Convert(err).Details() {
			if info, ok := d.(*errdetails.ErrorInfo); ok {
				meta = info.Metadata
			}
		}
		if meta["sip_transfer_reason"] != "" && !strings.HasPrefix(meta["sip_transfer_id"], "STR_") {
			r.t.Errorf("no transfer ID in %v", meta)
		}
		result <- strings.Join(strings.Fields(fmt.Sprint(status.Code(err), " ", meta["sip_transfer_reason"], " ", meta["sip_status_code"])), " ")
	}()
	return result
}

func (r *referStage) transfer(ringing time.Duration) pendingTransfer {
	r.t.Helper()
	result := r.request("tel:+331", ringing)
	return pendingTransfer{r.trunk.expect("REFER"), result}
}

// ringing returns a transfer that the trunk has accepted.
func (r *referStage) ringing(timeout time.Duration, state string) pendingTransfer {
	r.t.Helper()
	p := r.transfer(timeout)
	r.trunk.respond(p.refer, 202)
	r.notify(p, state, "180 Ringing")
	return p
}

const active, terminated = "active;expires=60", "terminated;reason=noresource"

func (r *referStage) notify(p pendingTransfer, state, status string) {
	r.t.Helper()
	r.sendNotify(fmt.Sprint("refer;id=", p.refer.CSeq().SeqNo), state, status)
	r.trunk.expect("200")
}

func (r *referStage) sendNotify(event, state, status string) {
	body, p, l := "", r.trunk, r.leg
	if status != "" {
		body = "SIP/2.0 " + status + "\r\n"
	}
	p.sent, l.cseq = p.sent+1, l.cseq+1
	p.write(strings.Join([]string{
		"NOTIFY sip:maille@10.0.0.1 SIP/2.0", fmt.Sprintf("Via: SIP/2.0/UDP %s;branch=z9hG4bKn%d", p.addr, p.sent), "From: " + l.from, "To: " + l.to,
		"Call-ID: " + l.callID, fmt.Sprint("CSeq: ", l.cseq, " NOTIFY"), "Event: " + event, "Subscription-State: " + state,
		"Content-Type: message/sipfrag", fmt.Sprint("Content-Length: ", len(body)), "", body,
	}, "\r\n"))
}

func (r *referStage) bye() {
	r.t.Helper()
	r.trunk.send(r.leg, "BYE")
	r.trunk.expect("200")
}

// want expects a result within the given time, or else within a second.
func (r *referStage) want(result chan string, want string, within time.Duration) {
	r.t.Helper()
	got := "no result"
	select {
	case got = <-result:
	case <-time.After(cmp.Or(within, time.Second)):
	}
	if got != want {
		r.t.Fatalf("%s, want %s", got, want)
	}
}

func TestTransfer(t *testing.T) {
	const (
		completed, busy = "OK STR_COMPLETED 200", "FailedPrecondition STR_REJECTED 486"
		timedOut, ended = "DeadlineExceeded STR_RINGING_TIMEOUT 408", "Aborted STR_CALL_ENDED"
		unknown, none   = "Unknown STR_SUBSCRIPTION_TERMINATED", "no result"
	)
	for name, test := range map[string]func(*referStage){
		"answered": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.notify(p, active, "183 Session Progress")
			r.want(p.result, none, 0)
			r.notify(p, terminated, "200 OK")
			r.trunk.respond(r.trunk.expect("BYE"), 200)
			r.want(p.result, completed, 0)
			r.wantCalls(0)
		},
		"busy": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.notify(p, terminated, "486 Busy Here")
			r.want(p.result, busy, 0)
			r.wantCalls(1)
		},
		"REFER is refused": func(r *referStage) {
			p := r.transfer(time.Minute)
			r.trunk.respond(p.refer, 603)
			r.want(p.result, "PermissionDenied STR_REJECTED 603", 0)
		},
		"REFER gets no response": func(r *referStage) {
			r.want(r.transfer(3*time.Second).result, timedOut, 4*time.Second)
		},
		"REFER gets a slow response": func(r *referStage) {
			p := r.transfer(time.Minute)
			r.trunk.respond(p.refer, 100)
			r.want(p.result, none, 2*requestTimeout)
			r.trunk.respond(p.refer, 486)
			r.want(p.result, busy, 0)
		},
		"NOTIFY before the 202": func(r *referStage) {
			p := r.transfer(time.Minute)
			r.notify(p, terminated, "200 OK")
			r.want(p.result, completed, 0)
		},
		"unanswered, and answered too late": func(r *referStage) {
			p := r.ringing(3*time.Second, active)
			r.want(p.result, timedOut, 4*time.Second)
			r.wantCalls(1)
			r.notify(p, terminated, "200 OK")
			r.trunk.expect("BYE")
		},
		"subscription ends while ringing": func(r *referStage) {
			r.want(r.ringing(time.Minute, "Terminated ; reason=giveup").result, unknown, 0)
		},
		"subscription ends without a body": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.notify(p, terminated, "")
			r.want(p.result, unknown, 0)
		},
		"no subscription": func(r *referStage) {
			p := r.transfer(time.Minute)
			r.trunk.respond(p.refer, 200, "Refer-Sub: false")
			r.want(p.result, unknown, 0)
		},
		"subscription expires": func(r *referStage) {
			p := r.ringing(time.Minute, "active;expires=5")
			r.trunk.respond(r.trunk.expectWithin(4*time.Second, "SUBSCRIBE"), 405)
			r.want(p.result, none, 3*time.Second)
			r.want(p.result, unknown, 2*time.Second)
		},
		"subscription is refreshed": func(r *referStage) {
			p := r.ringing(time.Minute, "active;expires=5")
			refresh := r.trunk.expectWithin(4*time.Second, "SUBSCRIBE")
			wantHeaders(r.t, refresh, "Event", fmt.Sprint("refer;id=", p.refer.CSeq().SeqNo), "Expires", "62")
			r.trunk.respond(refresh, 200, "Expires: 60")
			r.want(p.result, none, 6*time.Second)
			r.notify(p, terminated, "200 OK")
			r.want(p.result, completed, 0)
		},
		"result of the previous REFER": func(r *referStage) {
			first := r.ringing(time.Second, active)
			r.want(first.result, timedOut, 2*time.Second)
			second := r.ringing(time.Minute, active)
			r.notify(first, terminated, "480 Unavailable")
			r.want(second.result, none, 0)
			r.notify(second, terminated, "486 Busy Here")
			r.want(second.result, busy, 0)
		},
		"trunk omits the id": func(r *referStage) {
			notify := func(state, status string) { r.sendNotify("refer", state, status); r.trunk.expect("200") }
			first := r.transfer(time.Second)
			r.trunk.respond(first.refer, 202)
			notify(active, "100 Trying")
			r.want(first.result, timedOut, 2*time.Second)
			second := r.transfer(time.Minute)
			r.trunk.respond(second.refer, 202)
			notify(terminated, "480 Unavailable")
			r.want(second.result, none, 0)
			notify(terminated, "486 Busy Here")
			r.want(second.result, busy, 0)
		},
		"BYE before the final NOTIFY": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.bye()
			r.want(p.result, none, 0)
			r.notify(p, terminated, "200 OK")
			r.want(p.result, completed, 0)
			r.wantCalls(0)
		},
		"BYE overtakes the final NOTIFY": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.leg.cseq++
			r.bye()
			r.leg.cseq -= 2
			r.notify(p, terminated, "200 OK")
			r.want(p.result, completed, 0)
		},
		"BYE while the target rings": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.bye()
			r.trunk.respond(r.trunk.expectWithin(3*time.Second, "SUBSCRIBE"), 200)
			r.want(p.result, none, 20*time.Second)
			r.notify(p, terminated, "200 OK")
			r.want(p.result, completed, 0)
		},
		"caller hangs up": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.bye()
			r.trunk.respond(r.trunk.expectWithin(3*time.Second, "SUBSCRIBE"), 481)
			r.want(p.result, ended, 0)
			r.wantCalls(0)
		},
		"node hangs up": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.hangUp()
			r.want(p.result, ended, 0)
		},
		"concurrent requests": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			retry := r.request("tel:+331", time.Minute)
			r.want(r.request("tel:+332", time.Minute), "InvalidArgument", 0)
			r.want(retry, none, 0)
			r.notify(p, terminated, "486 Busy Here") // fails if a second REFER has arrived
			r.want(p.result, busy, 0)
			r.want(retry, busy, 0)
		},
		"NOTIFY without a REFER": func(r *referStage) {
			r.sendNotify("refer", terminated, "200 OK")
			r.trunk.expect("481")
			r.wantCalls(1)
		},
		"NOTIFY of another package": func(r *referStage) {
			p := r.ringing(time.Minute, active)
			r.sendNotify("talk", terminated, "200 OK")
			r.trunk.expect("489")
			r.want(p.result, none, 0)
		},
	} {
		t.Run(name, func(t *testing.T) { runReferStage(t, func(_ *testing.T, r *referStage) { test(r) }) })
	}
}

func FuzzNotification(f *testing.F) {
	f.Add("Refer ; id = 7;x", "active ;expires=99999999999999999999", "sip/2.0 486 Busy\xff Here\r\nVia: x")
	f.Add("refer", "terminated", "SIP/2.0 4294967496 OK")
	f.Fuzz(func(t *testing.T, event, state, body string) {
		req := sip.NewRequest(sip.NOTIFY, sip.Uri{})
		req.AppendHeader(sip.NewHeader("o", event))
		req.AppendHeader(sip.NewHeader("Subscription-State", state))
		req.SetBody([]byte(body))
		n, _ := parseNotification(req)
		if n.status != 0 && (n.status < 100 || n.status > 699 || !strings.Contains(body, fmt.Sprint(n.status))) ||
			n.expires < 0 || len(n.reason) > maxNumber || n.reason != strings.ToValidUTF8(n.reason, "") {
			t.Errorf("%+v", n)
		}
	})
}
