package sip

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/status"
)

func TestTransferReportsItsResult(t *testing.T) {
	for notified, want := range map[string]string{
		"SIP/2.0 200 OK":        "STS_TRANSFER_SUCCESSFUL STR_COMPLETED",
		"SIP/2.0 100 Trying":    "STS_TRANSFER_FAILED STR_CALL_ENDED",
		"SIP/2.0 486 Busy Here": "ResourceExhausted",
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			n := f.start("paris", withPorts)
			p := f.newPhone(n, sip.StatusAccepted, 0)
			p.dial(pcmu, "")
			callID, to := p.last.CallID().Value(), p.last.To()
			var c *call
			n.Service.mu.Lock()
			for _, c = range n.calls {
			}
			n.Service.mu.Unlock()
			time.AfterFunc(time.Second, func() {
				p.send("NOTIFY", callID, 2, to, "message/sipfrag", notified)
				time.Sleep(time.Millisecond)
				p.send("BYE", callID, 3, to, "text/plain", "")
			})
			res, err := c.refer(t.Context(), "<tel:+331>", nil)
			got := status.Code(err).String()
			if err == nil && res.TransferId != "" {
				got = res.Status.String() + " " + res.Reason.String()
			}
			if got != want {
				t.Errorf("after %s: %v, %v", notified, res, err)
			}
		})
	}
}
