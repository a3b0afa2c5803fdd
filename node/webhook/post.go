package webhook

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"maille/node/auth"
	"maille/node/limits/destination"
	"maille/node/util/httpclient"
	"maille/node/util/redact"
	meshpb "maille/proto/mesh"
	"maille/relay/backoff"
	"maille/relay/fault"
)

const (
	// attemptTimeout is the timeout of one attempt, including its requests with other keys.
	attemptTimeout = 10 * time.Second
	// retryWindow is how long after an event occurred its delivery is still retried.
	retryWindow = time.Hour
	// initialBackoff and maxBackoff are the range of the delay between attempts.
	initialBackoff, maxBackoff = time.Second, time.Minute
	// unknownRetryWindow is how long an event is retried if the target does not yet know the room or recording that the
	// event refers to.
	unknownRetryWindow = 10 * time.Second
	// maxPanics is how many attempts for one event may panic before the event is presumed to be the cause.
	maxPanics = 2
	// tokenTTL is how long a signature is valid, as in LiveKit's server.
	tokenTTL = 5 * time.Minute
	// maxResponseSize is how many bytes of a response are drained so that the connection can be reused.
	maxResponseSize = 4 << 10
)

var retryBackoff = backoff.Exponential{Initial: initialBackoff, Max: maxBackoff}

// newClient returns a client that dials with dial. The client dials on goroutines of its own, so a panic there has to be
// recovered separately from the attempt.
func newClient(faults *fault.Monitor, dial destination.Dial, proxy httpclient.Proxy) *http.Client {
	guarded := func(ctx context.Context, network, addr string) (conn net.Conn, err error) {
		if err := faults.Unit(fault.Webhook, nil).Do(func() { conn, err = dial(ctx, network, addr) }); err != nil {
			return nil, err
		}
		return conn, err
	}
	return httpclient.New(httpclient.Options{
		Dial: guarded, Proxy: proxy, HeaderLimit: httpclient.LenientHeaderLimit, IdleTimeout: time.Minute, IdleLimitPerHost: maxParallel,
	})
}

// outcome classifies the result of an attempt.
type outcome int

const (
	accepted outcome = iota
	unknown          // subject not known to the target yet; retried for unknownRetryWindow
	disputed         // like unknown, but the cause may also be a signing key that is being replaced
	refused          // permanent rejection; not retried

	// Failures are retried for retryWindow.
	failed      // target error or no response, possibly because of this event
	panicked    // retried only up to maxPanics
	unavailable // 429, 502, 503 or 504, which usually affect all events
	unreachable // no connection
)

func (a outcome) isFailure() bool { return a >= failed }

// response is the result of an attempt, on this node or on another.
type response = meshpb.OutboxRelayResponse

func outcomeOf(r *response) outcome {
	switch {
	case r.Panicked:
		return panicked
	case r.Denied:
		return refused
	case r.Rotating && r.Status == http.StatusBadRequest:
		return disputed
	case r.Rotating:
		return failed
	case r.Status != 0:
		a, _ := classify(int(r.Status))
		return a
	case r.Connected:
		return failed
	}
	return unreachable
}

// rejectsSignature reports whether backends use a status code for a signature that they cannot verify. The receivers in
// LiveKit's SDKs raise an exception, which results in 500 unless the backend handles it.
func rejectsSignature(code uint32) bool {
	return code == http.StatusBadRequest || code == http.StatusUnauthorized || code == http.StatusForbidden || code == http.StatusInternalServerError
}

// post sends an event to its target, with one signer after another until the target accepts the signature. Without a
// signer, the event is retried as if the target were unreachable.
func (s *Service) post(ctx context.Context, e *Event) (out *response) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	r := s.routes.Load()
	to := r.endpointOf(e)
	if to.url == "" {
		return &response{Error: "the URL is no longer configured"}
	}
	for tried := []string(nil); ; {
		key := s.accepted.next(e, s.signers(r, to), tried) // read each time, because the keys can change during a request
		if key == "" {
			break
		}
		tried, out = append(tried, key), s.request(ctx, e, to.url, key)
		if !rejectsSignature(out.Status) {
			if outcomeOf(out) == accepted {
				s.accepted.note(e, key)
			}
			return out
		}
	}
	if out == nil {
		text, next := unsigned(to)
		return &response{Error: text + "; " + next}
	}
	out.Rotating = s.rotating(r, to)
	return out
}

// request makes one HTTP request. Its errors omit the response body and the secrets in the URL.
func (s *Service) request(ctx context.Context, e *Event, url, key string) *response {
	sum := sha256.Sum256(e.Body)
	token, err := s.keys.Mint(key, &auth.Claims{SHA256: base64.StdEncoding.EncodeToString(sum[:])}, tokenTTL)
	if err != nil {
		return &response{Error: err.Error()}
	}
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) }, // called again if an idle connection turns out to be closed
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(e.Body))
	if err != nil {
		return &response{Error: redact.Error(err).Error()}
	}
	r.Header.Set("Content-Type", "application/webhook+json")
	r.Header.Set("User-Agent", "LiveKit")
	r.Header.Set("Authorization", token) // without "Bearer", as LiveKit's server sends it
	resp, err := s.do(r, e.Url != "")
	if err != nil {
		if e.Url != "" && !errors.Is(err, fault.ErrPanic) { // net/http quotes what the server sent
			err = fmt.Errorf("%s: %w", r.URL.Host, redact.ConnectionError(err))
		}
		return &response{Connected: connected.Load(), Denied: destination.IsDenied(err), Panicked: errors.Is(err, fault.ErrPanic), Error: redact.Error(err).Error()}
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxResponseSize)
	out := &response{Connected: true, Status: uint32(resp.StatusCode)}
	if a, hint := classify(resp.StatusCode); a != accepted {
		out.Error = fmt.Sprintf("%s: target returned %d %s%s", r.URL.Host, resp.StatusCode, http.StatusText(resp.StatusCode), hint)
	}
	return out
}

// do applies the destination policy to a URL that comes from an API request, but not to the proxy, which the operator chose.
func (s *Service) do(r *http.Request, requested bool) (*http.Response, error) {
	if !requested {
		return s.client.Do(r)
	}
	if proxy, _ := s.proxy(r); proxy == nil {
		return s.restricted.Do(r)
	}
	if err := s.destinations.CheckProxied(r.Context(), net.DefaultResolver.LookupHost, r.URL.Hostname()); err != nil {
		return nil, err
	}
	return s.client.Do(r)
}

// classify returns the outcome for a status code, and a hint for the log.
//
// Backends may receive events about things they do not know yet: a recording whose ID they store only after the
// response to their request, or a room that another of their processes is still creating. Web frameworks report this in
// several ways: 404 for a missing object, 400 or 422 for a body that refers to it, 409 for a conflicting state, or
// explicitly with 425. Errors about the key (401, 403), the URL (redirects, 405) or the request itself (413, 415)
// persist until an operator changes a setting.
func classify(code int) (a outcome, hint string) {
	switch code {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return unavailable, ""
	case http.StatusUnauthorized, http.StatusForbidden:
		return refused, "; set webhook.api_key to a key that the target knows, with the same secret"
	case http.StatusBadRequest: // La Suite Meet's answer to a signature that it cannot verify
		return unknown, "; if this happens for all events, set webhook.api_key to the key that the target uses; otherwise list the events it supports in webhook.events"
	case http.StatusUnprocessableEntity:
		return unknown, "; if the target does not support this event, list the events it supports in webhook.events"
	case http.StatusNotFound:
		return unknown, "; if this happens for all events, check webhook.urls"
	case http.StatusConflict, http.StatusTooEarly:
		return unknown, "; check the target's log for the cause"
	}
	switch {
	case code >= 200 && code < 300:
		return accepted, ""
	case code >= 500 || code == http.StatusRequestTimeout:
		return failed, ""
	case code < 400:
		return refused, "; redirects are not followed, so put the final URL in webhook.urls"
	}
	return refused, ""
}
