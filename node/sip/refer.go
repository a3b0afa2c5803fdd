package sip

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/room/sid"
	"maille/node/util/redact"
	"maille/proto/livekit"
)

const (
	// lateNotifyTimeout is how long a transfer waits for its result after the trunk's BYE, before it asks whether the
	// subscription still exists. Trunks send NOTIFY and BYE in either order, and a NOTIFY can be lost twice.
	lateNotifyTimeout = 2 * time.Second
	// transferCheckInterval is how often a transfer checks what the trunk has reported, and its timers.
	transferCheckInterval = 100 * time.Millisecond
)

// transfer is one attempt to hand a call over to another party (REFER, RFC 3515).
type transfer struct {
	target   string // value of Refer-To
	headers  []sip.Header
	timeout  time.Duration // for the target to answer
	ringback bool
	// outlivesCall makes the transfer wait for its result after the trunk has hung up. BYE does not end the subscription
	// (RFC 5057 section 4.1).
	outlivesCall bool

	id       string
	lastCSeq uint32        // of this node's last request before the REFER
	reported subscription  // guarded by transfers.mu
	accepted chan struct{} // closed when the trunk has accepted the REFER
	done     chan struct{} // closed when result or err is set
	result   *livekit.TransferSIPParticipantResponse
	err      error // a gRPC status error
}

// transfers holds a call's transfers, of which one runs at a time.
type transfers struct {
	ringback atomic.Bool // the phone hears ringback instead of the room

	mu            sync.Mutex // guards the fields below
	first, latest *transfer
	running       bool // latest is not done
}

// startTransfer runs t in the background and returns it. If a transfer to the same target is running, it returns that
// one, so that a request can be retried.
func (c *call) startTransfer(t *transfer) (*transfer, error) {
	all := &c.transfers
	all.mu.Lock()
	defer all.mu.Unlock()
	switch {
	case all.running && all.latest.target == t.target:
		return all.latest, nil
	case all.running:
		return nil, status.Error(codes.InvalidArgument, "the call is already being transferred to another target; retry when that transfer has ended")
	case c.ctx.Err() != nil:
		return nil, status.Error(codes.FailedPrecondition, "the call has ended")
	}
	t.id, t.lastCSeq, t.err = sid.New("STR_"), c.dialog.cseq.Load(), errPanicked
	t.accepted, t.done = make(chan struct{}), make(chan struct{})
	if all.latest, all.running = t, true; all.first == nil {
		all.first = t
	}
	all.ringback.Store(t.ringback)
	c.start(func() {
		defer close(t.done)
		defer all.update(func() { all.running = false })
		defer all.ringback.Store(false)
		t.result, t.err = c.runTransfer(t)
	})
	return t, nil
}

// awaitAcceptance returns nil once the trunk has agreed to the transfer, or else why it has not.
func (t *transfer) awaitAcceptance() error {
	select {
	case <-t.accepted:
	case <-t.done:
	}
	select {
	case <-t.accepted:
		return nil
	default:
		return t.err
	}
}

// update calls change with the mutex held.
func (all *transfers) update(change func()) {
	all.mu.Lock()
	defer all.mu.Unlock()
	change()
}

// receive passes a NOTIFY to its transfer. It returns false if the call has never had one.
func (all *transfers) receive(n notification, now time.Time) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	// Only a dialog's first REFER may be reported without an id (RFC 3515 section 2.4.6), but some trunks never send one.
	switch first := all.first; {
	case first == nil:
		return false
	case n.id == 0 && first.reported.notified && first.reported.id == 0 && first.reported.status == 0 && !first.reported.over(now),
		n.id != 0 && n.id == first.reported.id:
		first.reported.receive(n, now)
	case n.id == 0 || n.id > all.latest.lastCSeq:
		all.latest.reported.receive(n, now)
	}
	return true
}

// onNotify handles a progress report. The call ends once any of its transfers has succeeded, even one that has timed out.
func (c *call) onNotify(req *sip.Request, tx sip.ServerTransaction) {
	switch n, ok := parseNotification(req); {
	case !ok:
		respond(req, tx, statusBadEvent, "Bad Event")
	case !c.transfers.receive(n, time.Now()):
		respond(req, tx, sip.StatusCallTransactionDoesNotExists, "Subscription Does Not Exist")
	default:
		if respond(req, tx, sip.StatusOK, "OK"); n.status/100 == 2 {
			c.cancel(errTransferred)
		}
	}
}

// awaitTransfer keeps the dialog of a call that has ended, without its participant, until its transfer has a result.
func (c *call) awaitTransfer() {
	var t *transfer
	if c.transfers.update(func() { t = c.transfers.latest }); t != nil {
		c.membership.leave()
		<-t.done
	}
}

// transferRun is the state of the goroutine that runs a transfer.
type transferRun struct {
	*transfer
	call     *call
	requests sync.WaitGroup
	// response receives the result of the one request in progress, a REFER or a SUBSCRIBE. It is nil if there is none.
	response chan requestResult
	endedAt  time.Time // when the call ended; zero until then
	outlives bool      // the trunk has confirmed the subscription after the call ended
}

type requestResult struct {
	method sip.RequestMethod
	res    *sip.Response
	err    error
}

// runTransfer sends the REFER, and returns when the transfer has a result. NOTIFY can precede the response to the REFER
// (RFC 6665 section 4.1.2.4), so it waits for both together.
func (c *call) runTransfer(t *transfer) (*livekit.TransferSIPParticipantResponse, error) {
	r := &transferRun{transfer: t, call: c}
	defer r.requests.Wait()
	ctx, cancel := context.WithTimeout(c.service.ctx, t.timeout)
	defer cancel()
	r.send(ctx, sip.REFER, slices.Concat([]sip.Header{sip.NewHeader("Refer-To", t.target)}, t.headers))
	tick := time.NewTicker(transferCheckInterval)
	defer tick.Stop()
	for {
		var failure error
		select {
		case result := <-r.response:
			if r.response = nil; ctx.Err() == nil {
				failure = r.handleResponse(result, time.Now())
			}
		case <-tick.C:
		case <-ctx.Done():
		}
		ended, s := context.Cause(c.ctx), r.subscription() // in this order, because a success also ends the call
		switch {
		case s.status >= 300:
			return nil, t.rejected(s.status, s.reason)
		case s.status != 0:
			return t.completed(s.status, s.reason), nil
		case failure != nil:
			return nil, failure
		}
		if err := r.advance(ctx, s, ended, time.Now()); err != nil {
			return nil, err
		}
	}
}

func (r *transferRun) subscription() (s subscription) {
	r.call.transfers.update(func() { s = r.reported })
	return s
}

func (r *transferRun) send(ctx context.Context, method sip.RequestMethod, headers []sip.Header) {
	response := make(chan requestResult, 1)
	r.response = response
	r.call.unit.Go(&r.requests, func() {
		if method != sip.REFER { // a trunk may hold its response to REFER while it dials
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, requestTimeout)
			defer cancel()
		}
		a, err := r.call.requestIn(ctx, r.call.dialog, method, nil, headers...)
		response <- requestResult{method, a.res, err}
	})
}

// advance returns the error of a transfer that can no longer get a final status, and otherwise keeps its subscription
// alive. ended is why the call has ended, or nil.
func (r *transferRun) advance(ctx context.Context, s subscription, ended error, now time.Time) error {
	if ended != nil && r.endedAt.IsZero() {
		r.endedAt = now
	}
	late := ended != nil && !r.outlives && now.Sub(r.endedAt) >= lateNotifyTimeout
	switch {
	case r.call.unit.Failed():
		return errPanicked
	case ended != nil && (!r.outlivesCall || ended != errHungUp || ctx.Err() != nil || s.over(now)), late && !s.notified:
		return r.callEnded()
	case s.over(now):
		return r.failed(livekit.SIPTransferReason_STR_SUBSCRIPTION_TERMINATED, codes.Unknown, "the trunk stopped reporting on the transfer before it had a result", nil)
	case ctx.Err() != nil:
		return r.timedOut(fmt.Sprintf("the transfer target did not answer within %v", r.timeout))
	case r.response == nil && (late || !s.refreshAt.IsZero() && !now.Before(s.refreshAt)):
		r.call.transfers.update(func() { r.reported.refreshAt = time.Time{} })
		r.send(ctx, sip.SUBSCRIBE, s.refreshHeaders(r.timeout+subscriptionLeadTime))
	}
	return nil
}

// handleResponse returns an error if the result of a request ends the transfer.
func (r *transferRun) handleResponse(result requestResult, now time.Time) error {
	res, succeeded := result.res, result.err == nil && result.res.IsSuccess()
	if result.method == sip.SUBSCRIBE {
		r.outlives = succeeded && !r.endedAt.IsZero()
		if !succeeded && !r.endedAt.IsZero() {
			return r.callEnded()
		}
		if succeeded { // otherwise the subscription lasts until it expires
			granted, _ := secondsOf(res, "Expires")
			r.call.transfers.update(func() { r.reported.extend(granted, now) })
		}
		return nil
	}
	switch {
	case succeeded && slices.Contains(tokens(res, "Refer-Sub"), "false"): // RFC 4488
		r.call.transfers.update(func() { r.reported.terminated = true })
	case succeeded, result.err != nil && r.subscription().notified:
	case r.call.ctx.Err() != nil:
		return r.callEnded()
	case errors.Is(result.err, errNoResponse): // RFC 3261 section 8.1.3.1
		return r.timedOut("the trunk sent no response to the transfer request")
	case result.err != nil:
		return r.failed(livekit.SIPTransferReason_STR_UNSPECIFIED, codes.FailedPrecondition, fmt.Sprint("the trunk is unreachable: ", redact.ConnectionError(result.err)), nil)
	default:
		return r.rejected(res.StatusCode, reasonOf(res))
	}
	close(r.accepted)
	return nil
}
