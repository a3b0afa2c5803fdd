package sip

import (
	"context"
	"errors"
	"time"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"
)

const (
	// requestTimeout is how long the remote party has to respond to a request in a dialog.
	requestTimeout = 5 * time.Second
	// failoverTimeout is how long a server may stay silent before the next one is tried. It covers three retransmissions
	// over UDP. RFC 3263 waits 32 s, by which time a caller has given up.
	failoverTimeout = 4 * time.Second
	// maxChallenges limits the challenges that are answered for one request: one from a proxy, one from the server behind
	// it, and one for a stale nonce.
	maxChallenges = 3
)

var errNoResponse = errors.New("the server did not respond")

// exchange describes a request and where to send it.
type exchange struct {
	req  *sip.Request // with From, To, Call-ID and CSeq; the CSeq is updated when a challenge is answered
	hops []hop
	auth sipgo.DigestAuth // without a password, a challenge is the final response
	// nextCSeq allocates the sequence number of a request that answers a challenge. If nil, the number is incremented.
	nextCSeq      func() uint32
	onProvisional func(hop, *sip.Response) // may be nil
	// abandon takes over a transaction that has no final response and is no longer needed. If nil, it is terminated.
	abandon func(attempt)
}

// attempt is one client transaction of an exchange.
type attempt struct {
	hop hop
	req *sip.Request
	tx  sip.ClientTransaction
	res *sip.Response // the latest response, or nil
}

// send returns the attempt that has the final response. It moves on to the next hop if a server is unreachable, is
// silent or responds with 503 (RFC 3263 section 4.3).
func (v *server) send(ctx context.Context, e exchange) (attempt, error) {
	var unavailable attempt
	failure := errNoConnection
	for i, h := range e.hops {
		a, err := v.sendTo(ctx, e, h, i == len(e.hops)-1)
		switch {
		case err == nil && a.res.StatusCode != sip.StatusServiceUnavailable:
			return a, nil
		case err == nil:
			unavailable = a
		case ctx.Err() != nil:
			return attempt{}, err
		case !errors.Is(err, errNoConnection): // says less than the failure of any other hop
			failure = err
		}
	}
	if unavailable.res != nil {
		return unavailable, nil
	}
	return attempt{}, failure
}

// sendTo sends the request to one hop, and answers its challenges (RFC 3261 section 22).
func (v *server) sendTo(ctx context.Context, e exchange, h hop, last bool) (attempt, error) {
	v.service.dialed.add(h.addr.Addr())
	defer v.service.dialed.remove(h.addr.Addr())
	req := e.req.Clone()
	for challenges := 0; ; challenges++ {
		a, err := v.transact(ctx, e, attempt{hop: h, req: req.Clone()}, last)
		if err != nil || challenges == maxChallenges || !authorize(req, a.res, e.auth) {
			return a, err
		}
		seq := req.CSeq().SeqNo + 1
		if e.nextCSeq != nil {
			seq = e.nextCSeq()
		}
		req.CSeq().SeqNo, e.req.CSeq().SeqNo = seq, seq
	}
}

// transact runs one transaction until its final response. Unless the hop is the last one, it gives up on a server that
// has sent nothing within failoverTimeout.
func (v *server) transact(ctx context.Context, e exchange, a attempt, last bool) (_ attempt, err error) {
	patience := ctx
	if !last {
		var cancel context.CancelFunc
		patience, cancel = context.WithTimeout(ctx, failoverTimeout)
		defer cancel()
	}
	if a.tx, err = v.startTransaction(patience, a.hop, a.req); err != nil {
		return a, err
	}
	for {
		select {
		case a.res = <-a.tx.Responses():
			if !a.res.IsProvisional() {
				if !a.req.IsInvite() { // an INVITE transaction stays, to acknowledge retransmitted responses
					a.tx.Terminate()
				}
				return a, nil
			}
			if patience = ctx; e.onProvisional != nil {
				e.onProvisional(a.hop, a.res)
			}
		case <-a.tx.Done():
			return a, errNoResponse
		case <-patience.Done():
			if e.abandon != nil {
				e.abandon(a)
			} else {
				a.tx.Terminate()
			}
			return a, errNoResponse
		}
	}
}

// startTransaction sends req to h. sipgo adds the mandatory headers that req lacks.
func (v *server) startTransaction(ctx context.Context, h hop, req *sip.Request) (sip.ClientTransaction, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if err := v.connect(ctx, h, req); err != nil {
		return nil, err
	}
	return v.dialogs[h.transport].Client.TransactionRequest(ctx, req)
}

// write sends a request that has no transaction, which is the ACK for a 2xx response.
func (v *server) write(h hop, req *sip.Request) error {
	ctx, cancel := context.WithTimeout(context.Background(), failoverTimeout)
	defer cancel()
	if err := v.connect(ctx, h, req); err != nil {
		return err
	}
	return v.dialogs[h.transport].Client.WriteRequest(req)
}

// authorize adds credentials for the challenge in res to req. It returns false if res has no challenge that can be
// answered, or if it has rejected the same password before (RFC 3261 section 22.2).
func authorize(req *sip.Request, res *sip.Response, auth sipgo.DigestAuth) bool {
	asks, answers := "WWW-Authenticate", "Authorization"
	if res.StatusCode == sip.StatusProxyAuthRequired {
		asks, answers = "Proxy-Authenticate", "Proxy-Authorization"
	} else if res.StatusCode != sip.StatusUnauthorized {
		return false
	}
	if auth.Password == "" {
		return false
	}
	for _, h := range res.GetHeaders(asks) { // in the server's order of preference (RFC 8760 section 2.3)
		challenge, err := digest.ParseChallenge(h.Value())
		if err != nil {
			continue
		}
		if sent := req.GetHeader(answers); sent != nil && !challenge.Stale {
			if before, err := digest.ParseCredentials(sent.Value()); err == nil && before.Realm == challenge.Realm {
				return false
			}
		}
		challenge.Algorithm = sip.ASCIIToUpper(challenge.Algorithm)
		credentials, err := digest.Digest(challenge, digest.Options{
			Method: req.Method.String(), URI: req.Recipient.String(), Username: auth.Username, Password: auth.Password,
		})
		if err == nil {
			req.RemoveHeader(answers)
			req.AppendHeader(sip.NewHeader(answers, credentials.String()))
			return true
		}
	}
	return false
}
