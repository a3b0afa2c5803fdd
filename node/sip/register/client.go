package register

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/config"
	"maille/node/sip/siptext"
	"maille/node/util/pause"
)

const (
	// keepAliveInterval is below the 30 s after which common NATs and firewalls forget a UDP flow.
	keepAliveInterval = 20 * time.Second
	// keepAliveTimeout covers three retransmissions over UDP.
	keepAliveTimeout = 5 * time.Second
	// unregisterTimeout limits the time that a silent registrar adds to a handover or a shutdown.
	unregisterTimeout = 2 * time.Second
	// minRebindInterval spaces the REGISTERs that other nodes cause, because providers block clients that flood them.
	minRebindInterval = 2 * time.Second
	// firstRebindDelay is the time from such a REGISTER to the next. It doubles until it reaches the refresh interval.
	// This replaces the bindings of a node that registers a little later, and is cut off or fails before it says so.
	firstRebindDelay = 4 * time.Second
)

// Transport sends the requests of one line. It is used by one goroutine at a time. Both methods return the final response.
type Transport interface {
	// Send locates the registrar, fails over between its servers and answers challenges. It leaves the CSeq of req at the
	// last number that it used.
	Send(ctx context.Context, req *sip.Request) (*sip.Response, error)
	// Probe sends req, without credentials, to the server that last responded to Send.
	Probe(ctx context.Context, req *sip.Request) (*sip.Response, error)
}

// Status is the state of a line on one node.
type Status struct {
	// Registered is true while the registrar has a binding to this node.
	Registered bool
	// Failure is nil unless the latest attempt has failed. RetryAt is then the earliest time of the next one.
	Failure *Failure
	RetryAt time.Time
	// Failures counts all failed attempts.
	Failures uint64
}

// client maintains this node's binding for one line.
type client struct {
	account   config.SIPRegistration
	transport Transport
	log       *slog.Logger
	id        string        // the value of lineParameter
	disturbed chan struct{} // capacity 1; signals that another node may have replaced or removed the binding

	address       netip.AddrPort // in the Contact: this node's own, until the registrar reports another one
	expiry        time.Duration  // to ask for
	callID, tag   string         // the same in every REGISTER (RFC 3261 section 10.2)
	seq           uint32
	mayBeBound    bool // a REGISTER has been sent since the last unregistration or rejection
	answersProbes bool
	streak        int           // consecutive failures that have the same backoff
	rebindDelay   time.Duration // 0 unless the binding was disturbed recently

	mu      sync.Mutex // guards the fields below
	latest  Status     // without Registered
	expires time.Time
}

func newClient(account config.SIPRegistration, id string, local netip.AddrPort, t Transport, log *slog.Logger) *client {
	return &client{
		account: account, transport: t, log: log, id: id, address: local, disturbed: make(chan struct{}, 1),
		expiry: time.Duration(account.ExpiresS) * time.Second, callID: rand.Text(), tag: rand.Text(),
	}
}

func (c *client) status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.latest
	s.Registered = time.Now().Before(c.expires)
	return s
}

// reconcile makes the client register again. It does not shorten a backoff.
func (c *client) reconcile() {
	select {
	case c.disturbed <- struct{}{}:
	default:
	}
}

// run keeps the line registered until ctx is done, and then unregisters it. A backoff carries over to the next run.
func (c *client) run(ctx context.Context) {
	for pause.For(ctx, time.Until(c.status().RetryAt)) {
		select {
		case <-c.disturbed:
			c.rebindDelay = firstRebindDelay
		default:
		}
		granted, failure := c.register(ctx)
		switch {
		case ctx.Err() != nil:
		case failure != nil:
			c.failed(failure)
		default:
			c.succeeded(granted)
			c.keepAlive(ctx, time.Now().Add(c.nextRefresh(granted)))
		}
	}
	c.unregister(context.WithoutCancel(ctx))
}

// nextRefresh returns the time from a successful REGISTER to the next one.
func (c *client) nextRefresh(granted time.Duration) time.Duration {
	delay := c.rebindDelay
	if delay == 0 || delay >= refreshDelay(granted) {
		c.rebindDelay = 0
		return refreshDelay(granted)
	}
	c.rebindDelay *= 2
	return delay
}

// register creates or refreshes the binding. If the registrar sees this node at another address than the Contact has, as
// it does through a NAT or on a new connection, register moves the binding there.
func (c *client) register(ctx context.Context) (granted time.Duration, _ *Failure) {
	res, failure := c.bind(ctx)
	if failure != nil {
		return 0, failure
	}
	if public := publicAddress(res); public.IsValid() && public != c.address {
		c.unbind(ctx)
		c.address = public
		if res, failure = c.bind(ctx); failure != nil {
			return 0, failure
		}
	}
	if granted = grantedExpiry(res, c.contact(), c.expiry); granted == 0 {
		return 0, &Failure{Cause: Unavailable, Text: "the registrar granted an expiry of 0 s"}
	}
	return granted, nil
}

// bind sends REGISTER, and repeats it once if the registrar asks for a longer expiry (RFC 3261 section 10.2.8).
func (c *client) bind(ctx context.Context) (*sip.Response, *Failure) {
	c.mayBeBound = true
	res, err := c.send(ctx, c.expiry)
	if err == nil && res.StatusCode == sip.StatusIntervalToBrief {
		if least, _ := secondsIn(res, "Min-Expires"); least > c.expiry {
			c.expiry = least
			res, err = c.send(ctx, c.expiry)
		}
	}
	switch {
	case err != nil:
		return nil, &Failure{Cause: Unreachable, Text: siptext.Excerpt(err.Error(), siptext.MaxHeader)}
	case !res.IsSuccess():
		return nil, failureOf(res)
	}
	return res, nil
}

// unbind removes the binding of the current Contact, and no other. If that fails, the binding expires by itself.
func (c *client) unbind(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, unregisterTimeout)
	defer cancel()
	res, err := c.send(ctx, 0)
	return err == nil && res.IsSuccess()
}

func (c *client) unregister(ctx context.Context) {
	registered := c.status().Registered
	confirmed := c.mayBeBound && c.unbind(ctx)
	c.mayBeBound = false
	if registered {
		c.log.Info("SIP line unregistered", "confirmed", confirmed)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.expires = time.Time{}
}

func (c *client) succeeded(granted time.Duration) {
	if before := c.status(); !before.Registered || before.Failure != nil {
		c.log.Info("SIP line registered", "contact", c.address, "expires_s", granted.Seconds())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest.Failure, c.expires = nil, time.Now().Add(granted)
}

func (c *client) failed(f *Failure) {
	c.streak++
	if before := c.status().Failure; before == nil || (before.Cause == Rejected) != (f.Cause == Rejected) {
		c.streak = 0
	}
	if f.Cause == Rejected {
		c.mayBeBound = false // unregistering would send the wrong password again
	}
	delay := f.retryDelay(c.streak)
	c.log.Warn("cannot register SIP line; "+f.Advice(), "err", f.Text, "retry_s", delay.Seconds())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest = Status{Failure: f, RetryAt: time.Now().Add(delay), Failures: c.latest.Failures + 1}
}

// keepAlive sends OPTIONS until refreshAt. It returns early if the binding no longer leads to this node: the server has
// stopped responding, or sees this node at a new address. Unlike CRLF keep-alives, OPTIONS reveals both. It
// also returns after a call to reconcile.
func (c *client) keepAlive(ctx context.Context, refreshAt time.Time) {
	earliest := time.Now().Add(minRebindInterval)
	for time.Until(refreshAt) > keepAliveInterval+keepAliveTimeout {
		if !c.rest(ctx, keepAliveInterval, earliest) {
			return
		}
		limited, cancel := context.WithTimeout(ctx, keepAliveTimeout)
		res, err := c.transport.Probe(limited, c.request(sip.OPTIONS, rand.Text(), 1))
		cancel()
		answered := c.answersProbes // some registrars ignore OPTIONS
		if c.answersProbes = err == nil; err != nil {
			if answered {
				return
			}
		} else if public := publicAddress(res); public.IsValid() && public != c.address {
			return
		}
	}
	c.rest(ctx, time.Until(refreshAt), earliest)
}

// rest reports whether d has passed undisturbed. After a call to reconcile it returns as soon as earliest has passed.
func (c *client) rest(ctx context.Context, d time.Duration, earliest time.Time) bool {
	select {
	case <-time.After(d):
		return true
	case <-c.disturbed:
		c.rebindDelay = firstRebindDelay
		pause.For(ctx, time.Until(earliest))
	case <-ctx.Done():
	}
	return false
}

func (c *client) send(ctx context.Context, expiry time.Duration) (*sip.Response, error) {
	req := c.request(sip.REGISTER, c.callID, c.seq+1)
	req.AppendHeader(&sip.ContactHeader{Address: c.contact()})
	req.AppendHeader(sip.NewHeader("Expires", strconv.Itoa(int(expiry/time.Second))))
	res, err := c.transport.Send(ctx, req)
	c.seq = req.CSeq().SeqNo
	return res, err
}

func (c *client) request(method sip.RequestMethod, callID string, seq uint32) *sip.Request {
	domain := c.uriOf(c.account.Registrar)
	record := sip.Uri{Scheme: "sip", User: siptext.EscapeUser(c.account.Username), Host: domain.Host}
	req := sip.NewRequest(method, domain)
	if c.account.Proxy != "" { // RFC 3261 section 8.1.2
		proxy := c.uriOf(c.account.Proxy)
		proxy.UriParams.Add("lr", "")
		req.AppendHeader(&sip.RouteHeader{Address: proxy})
	}
	id := sip.CallIDHeader(callID)
	req.AppendHeader(&sip.FromHeader{Address: record, Params: sip.HeaderParams{{K: "tag", V: c.tag}}})
	req.AppendHeader(&sip.ToHeader{Address: record})
	req.AppendHeader(&id)
	req.AppendHeader(&sip.CSeqHeader{SeqNo: seq, MethodName: method})
	return req
}

func (c *client) contact() sip.Uri {
	uri := c.uriOf(c.address.String())
	uri.User = siptext.EscapeUser(c.account.Username)
	uri.UriParams.Add(lineParameter, c.id)
	return uri
}

// uriOf returns the URI of a host or host:port, with the line's transport.
func (c *client) uriOf(address string) sip.Uri {
	uri := sip.Uri{Scheme: "sip", Host: strings.Trim(address, "[]")}
	if host, port, err := sip.ParseAddr(address); err == nil {
		uri.Host, uri.Port = host, port
	}
	if c.account.Transport != "udp" {
		uri.UriParams.Add("transport", c.account.Transport)
	}
	return uri
}
