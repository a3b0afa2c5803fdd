package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"

	"maille/node/limits/destination"
	"maille/relay/fault"
)

const (
	// dialTimeout is how long a store may take to accept a connection.
	dialTimeout = 10 * time.Second
	// maxHeaderSize and maxErrorSize limit the headers of a response and the body of an error response, in bytes. Real
	// ones take about 1 kB.
	maxHeaderSize, maxErrorSize = 64 << 10, 64 << 10
	// maxDocumentSize limits any other response but a chunk, in bytes. A page of 1,000 long keys takes 4 MB.
	maxDocumentSize = 8 << 20
)

// transport sends requests only to allowed destinations, and limits the size of responses. minio-go follows no
// redirects.
type transport struct {
	cfg Bucket
	// The proxy is the operator's choice, so proxied may dial any address. It has its own connection pool, so that a
	// request cannot use this exemption by naming the proxy as its endpoint.
	direct, proxied *http.Transport
}

func newTransport(cfg Bucket, secure bool) (*transport, error) {
	direct, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		return cfg.Dial(ctx, network, addr)
	}
	direct.Proxy, direct.MaxResponseHeaderBytes = nil, maxHeaderSize
	direct.DialContext = destination.InUnit(cfg.Unit, cfg.Destinations.Guard(dial))
	proxied := direct.Clone()
	proxied.Proxy, proxied.DialContext = cfg.Proxy, destination.InUnit(cfg.Unit, dial)
	return &transport{cfg, direct, proxied}, nil
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (resp *http.Response, err error) {
	if panicked := t.cfg.Unit.Do(func() { resp, err = t.send(r) }); panicked != nil { // minio-go reads objects on its own goroutines
		err = panicked
	}
	if err != nil {
		if abort, ok := r.Context().Value(abortKey{}).(context.CancelCauseFunc); ok && isFinal(err) {
			abort(err)
		}
		return nil, err
	}
	noteEncryption(r, resp)
	limit := int64(maxDocumentSize)
	if resp.StatusCode >= http.StatusMultipleChoices {
		limit = maxErrorSize
	} else if r.Method == http.MethodGet && r.URL.RawQuery == "" {
		limit = maxChunkSize
	}
	resp.Body = limitedBody{io.LimitReader(resp.Body, limit), resp.Body}
	return resp, nil
}

type limitedBody struct {
	io.Reader
	io.Closer
}

// conditionKey is the context key of the headers that make an upload conditional.
type conditionKey struct{}

// ifUnchanged returns a context in which an upload fails unless its object is still as given.
func ifUnchanged(ctx context.Context, o object) context.Context {
	condition := http.Header{"If-None-Match": {"*"}}
	if o.exists {
		condition = http.Header{"If-Match": {`"` + o.etag + `"`}}
	}
	return context.WithValue(ctx, conditionKey{}, condition)
}

// withCondition adds those headers to the request that completes an upload. minio-go can only send them at the start of
// a multipart upload, where stores ignore them. They need no signature.
func withCondition(r *http.Request) *http.Request {
	condition, ok := r.Context().Value(conditionKey{}).(http.Header)
	completing := http.MethodPut
	if r.URL.Query().Has("uploadId") {
		completing = http.MethodPost
	}
	if ok && r.Method == completing {
		r = r.Clone(r.Context())
		maps.Copy(r.Header, condition)
	}
	return r
}

func (t *transport) send(r *http.Request) (*http.Response, error) {
	r = withCondition(r)
	if t.cfg.Proxy == nil {
		return t.direct.RoundTrip(r)
	}
	if proxy, err := t.cfg.Proxy(r); err == nil && proxy == nil {
		return t.direct.RoundTrip(r)
	}
	if err := t.cfg.Destinations.CheckProxied(r.Context(), t.cfg.Resolve, r.URL.Hostname()); err != nil {
		if r.Body != nil {
			_ = r.Body.Close()
		}
		return nil, err
	}
	return t.proxied.RoundTrip(r)
}

func (t *transport) close() {
	t.direct.CloseIdleConnections()
	t.proxied.CloseIdleConnections()
}

// isFinal reports whether a request failed for a reason that lies within this node and that no retry can change.
func isFinal(err error) bool { return destination.IsDenied(err) || errors.Is(err, fault.ErrPanic) }

// abortKey is the context key of the function that cancels a call. Nothing else stops minio-go from retrying a failed
// connection.
type abortKey struct{}

// call runs one operation of the S3 client, and returns an error that is safe to show. action completes the phrase
// "cannot ... bucket".
func (s *S3) call(ctx context.Context, action string, do func(context.Context) error) error {
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	err := do(context.WithValue(ctx, abortKey{}, abort))
	if err == nil {
		return nil
	}
	if cause := context.Cause(ctx); isFinal(cause) {
		err = cause
	}
	return fmt.Errorf("cannot %s bucket %s: %w", action, s.to.Bucket, s.explain(action, err))
}
