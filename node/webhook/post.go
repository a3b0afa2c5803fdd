package webhook

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"maille/node/auth"
)

const (
	// replicationWait is how long the first attempt waits for the event to be replicated to another node.
	replicationWait = 500 * time.Millisecond
	// attemptTimeout limits one request.
	attemptTimeout = 10 * time.Second
	// retryWindow is how long after an event occurred its delivery is still retried.
	retryWindow = time.Hour
	// initialBackoff and maxBackoff are the range of the delay between attempts, which doubles each time.
	initialBackoff = time.Second
	maxBackoff     = time.Minute
	// unknownRetryWindow is how long an event is retried if the target does not know its subject yet.
	unknownRetryWindow = 10 * time.Second
	// tokenTTL is how long a signature is valid, as in LiveKit's server.
	tokenTTL = 5 * time.Minute
	// maxResponseSize is how many bytes of a response are drained so that the connection can be reused.
	maxResponseSize = 4 << 10
)

// backoff returns the delay before the next attempt, given the number of earlier tries. random is between 0 and 1.
func backoff(tries int, random float64) time.Duration {
	p := maxBackoff
	if tries < 6 {
		p = min(p, initialBackoff<<tries)
	}
	return p/2 + time.Duration(random*float64(p/2))
}

func newClient(dial func(ctx context.Context, network, addr string) (net.Conn, error)) *http.Client {
	return &http.Client{
		Timeout: attemptTimeout,
		// Proxy is left nil, so proxy environment variables have no effect.
		Transport: &http.Transport{DialContext: dial, MaxIdleConnsPerHost: maxParallel, IdleConnTimeout: time.Minute},
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return http.ErrUseLastResponse
		},
	}
}

// deliver makes one delivery attempt.
func (s *Sender) deliver(d *delivery) {
	start := s.cfg.Now()
	if left := replicationWait - start.Sub(time.Unix(0, d.At)); d.tries == 0 && d.run == s.run && left > 0 {
		ctx, cancel := context.WithTimeout(s.ctx, left)
		s.cfg.Shared.Copied(ctx, d.key)
		cancel()
	}
	err := s.post(cmp.Or(d.URL, s.urls[d.Target]), cmp.Or(d.Key, s.cfg.Key), d.body)
	if err != nil && s.ctx.Err() != nil {
		return // another node delivers it, or this node after a restart
	}
	a := outcomeOf(err)
	s.mu.Lock()
	retry, ended := s.sched.done(d, a, s.cfg.Now(), s.cfg.Rand())
	s.mu.Unlock()
	switch {
	case err == nil:
		s.counters.deliver()
	case retry:
		s.counters.retry(err)
	case a == failed:
		s.counters.drop(expired, err)
	default:
		s.counters.drop(refusedEvent, err)
	}
	if ended {
		s.finish(d)
	}
	s.wakeUp()
}

// outcome classifies a target's response to an event.
type outcome int

const (
	accepted outcome = iota
	failed           // target error or no response; retried for retryWindow
	unknown          // subject not known to the target yet; retried for unknownRetryWindow
	refused          // permanent rejection; not retried
)

// outcomeOf classifies an error returned by post.
func outcomeOf(err error) outcome {
	if r, ok := errors.AsType[*rejection](err); ok {
		return r.outcome
	}
	if err != nil {
		return failed
	}
	return accepted
}

// rejection is the error for a response that indicates a problem with the request.
type rejection struct {
	outcome
	status, hint string
}

func (r *rejection) Error() string { return "target returned " + r.status + r.hint }

// post sends a body to a target, signed with an API key. Its errors omit the URL, which may contain a secret.
func (s *Sender) post(target, key string, body []byte) error {
	sum := sha256.Sum256(body)
	token, err := s.cfg.Keys.Mint(s.cfg.Keys.Signer(key), &auth.Claims{SHA256: base64.StdEncoding.EncodeToString(sum[:])}, tokenTTL)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(s.ctx, http.MethodPost, target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/webhook+json")
	r.Header.Set("User-Agent", "LiveKit")
	r.Header.Set("Authorization", token) // without "Bearer", as LiveKit's server sends it
	resp, err := s.client.Do(r)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err
		}
		return fmt.Errorf("%s: %w", r.URL.Host, err)
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxResponseSize)
	if err := statusError(resp.StatusCode, resp.Status); err != nil {
		return fmt.Errorf("%s: %w", r.URL.Host, err)
	}
	return nil
}

// statusError returns an error if the status code does not accept the event. The error is a *rejection unless the
// problem is on the target's side.
//
// Backends may receive events about things they do not know yet: a recording whose ID they store only after the
// response to their request, or a room that another of their processes is still creating. Web frameworks report this in
// several ways: 404 for a missing object, 400 or 422 for a body that refers to it, 409 for a conflicting state, or
// explicitly with 425. Errors about the key (401, 403), the URL (redirects, 405) or the request itself (413, 415)
// persist until an operator changes a setting.
func statusError(code int, status string) error {
	switch code {
	case http.StatusTooManyRequests, http.StatusRequestTimeout:
		return errors.New("target returned " + status)
	case http.StatusUnauthorized, http.StatusForbidden:
		return &rejection{refused, status, "; set webhook.api_key to a key that the target knows, with the same secret"}
	case http.StatusBadRequest, http.StatusUnprocessableEntity:
		return &rejection{unknown, status, "; if the target does not support this event, list the events it supports in webhook.events"}
	case http.StatusNotFound:
		return &rejection{unknown, status, "; if this happens for all events, check webhook.urls"}
	case http.StatusConflict, http.StatusTooEarly:
		return &rejection{unknown, status, "; check the target's log for the cause"}
	}
	switch {
	case code >= 200 && code < 300:
		return nil
	case code >= 500:
		return errors.New("target returned " + status)
	case code < 400:
		return &rejection{refused, status, "; redirects are not followed, so put the final URL in webhook.urls"}
	}
	return &rejection{refused, status, ""}
}
