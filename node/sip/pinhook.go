package sip

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"maille/node/limits/destination"
	"maille/node/util/httpclient"
	"maille/node/util/pause"
	"maille/node/util/redact"
	"maille/relay/backoff"
)

// The PIN hook (sip.pin_hook) tells a backend about a PIN that matches no dispatch rule, so that it can create one. The
// request is the one that La Suite Meet's roomkit/join expects. Only the rule admits the caller, never the response.

const (
	// hookTimeout limits one request. The backend calls the server API before it responds.
	hookTimeout = 10 * time.Second
	// hookAttempts limits the requests for one PIN. With hookBackoff, the last one follows a backend's rate limit window
	// of one minute.
	hookAttempts = 5
	// hookPollInterval is how often a caller who is over the hook's rate limit tries again.
	hookPollInterval = 250 * time.Millisecond
)

var hookBackoff = backoff.Exponential{Initial: 4 * time.Second, Max: time.Minute}

// inquiry is the submission of one PIN to the hook.
type inquiry struct {
	stop   func()      // prevents further requests
	failed atomic.Bool // a request has ended without success, so the rule will not appear soon
}

// inquire submits an unknown PIN to the hook in the background. It returns nil if the hook does not take this PIN.
func (c *call) inquire(pin string) *inquiry {
	if len(pin) > c.service.longestHookPIN(c.trunk) {
		return nil
	}
	ctx, stop := context.WithCancel(c.ctx)
	i := &inquiry{stop: stop}
	c.start(func() {
		defer stop()
		for attempt := 0; attempt < hookAttempts && c.awaitHookLimit(ctx); attempt++ {
			result, err := c.postPIN(pin)
			if c.ctx.Err() != nil {
				return
			}
			c.service.counts.add(result)
			i.failed.Store(result != hookAccepted)
			if result != hookFailed {
				c.log.Info("PIN hook responded", "accepted", result == hookAccepted, "err", err)
				return
			}
			c.log.Warn("PIN hook failed; check sip.pin_hook and the backend", "err", err)
			pause.For(ctx, hookBackoff.Delay(attempt))
		}
	})
	return i
}

func (s *Service) longestHookPIN(t *trunk) int {
	return s.deps.Config.Current().SIP.PINHook.LongestPIN(t.SipTrunkId, t.Name)
}

// awaitHookLimit waits until the rate limit allows a request. It returns false if ctx ends first.
func (c *call) awaitHookLimit(ctx context.Context) bool {
	for polls := 0; ctx.Err() == nil; polls++ {
		if c.service.hookLimiter.take(c.caller, time.Now()) {
			return true
		}
		if polls == 0 {
			c.service.counts.add(hookDelayed)
		}
		pause.For(ctx, hookPollInterval)
	}
	return false
}

// postPIN sends one request, which continues after the caller has joined. The error explains any result other than
// hookAccepted, and contains neither the PIN nor the token.
func (c *call) postPIN(pin string) (outcome, error) {
	d := &c.service.deps
	hook := d.Config.Current().SIP.PINHook
	req, err := http.NewRequestWithContext(c.ctx, http.MethodPost, hook.URL, strings.NewReader(`{"pin_code":"`+pin+`"}`)) // only digits
	if err != nil {
		return hookFailed, redact.ConnectionError(err)
	}
	req.Header.Set("Authorization", "Bearer "+hook.Token)
	req.Header.Set("Content-Type", "application/json")
	res, err := httpclient.New(httpclient.Options{
		Dial: destination.InUnit(c.unit, d.Net.DialContext), Proxy: httpclient.Through(d.Config.OutboundProxy), Timeout: hookTimeout, NoKeepAlive: true,
	}).Do(req)
	if err != nil {
		return hookFailed, redact.ConnectionError(err)
	}
	_ = res.Body.Close()
	if res.StatusCode/100 == 2 {
		return hookAccepted, nil
	}
	err = fmt.Errorf("HTTP status %d", res.StatusCode)
	switch res.StatusCode {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusNotFound: // a malformed PIN, a room that takes no calls, no such room
		return hookRejected, err
	}
	return hookFailed, err
}
