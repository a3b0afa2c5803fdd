// Package endpoint is the HTTP client for the operator's speech and chat servers. It uses only outbound_proxy and
// follows no redirect, so a meeting's content goes only to the configured address. Its errors never quote the server,
// which might echo the key or the content.
package endpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"maille/node/util/httpclient"
	"maille/node/util/redact"
)

const (
	// maxResponseSize is over ten times the most verbose transcription or completion that is requested, in bytes.
	maxResponseSize = 1 << 20
	// idleTimeout is below the 5 s after which cpp-httplib and Uvicorn close a connection. A POST that races with that
	// close would fail.
	idleTimeout = 2 * time.Second
)

// ErrRejected matches the errors of requests that would fail again if they were retried.
var ErrRejected = errors.New("the server rejected the request")

// ErrFormat is returned for a response that cannot be decoded.
var ErrFormat = errors.New("the response is not in the OpenAI API's format; check the URL")

// StatusError is an unexpected HTTP status.
type StatusError int

func (e StatusError) Error() string {
	text := fmt.Sprintf("the server answered %d %s", int(e), http.StatusText(int(e)))
	switch {
	case e == http.StatusUnauthorized, e == http.StatusForbidden:
		return text + "; check the key"
	case e == http.StatusNotFound, e < http.StatusBadRequest:
		return text + "; check the URL and the model"
	}
	return text + "; see its log"
}

// Is matches ErrRejected. A proxy answers 404 while its server restarts, and some servers do while they load a model.
func (e StatusError) Is(target error) bool {
	passing := e >= http.StatusInternalServerError || e == http.StatusNotFound || e == http.StatusRequestTimeout || e == http.StatusTooManyRequests
	return target == ErrRejected && !passing
}

// BadRequest reports whether the server objected to the request's parameters or size.
func BadRequest(err error) bool {
	status, _ := errors.AsType[StatusError](err)
	return status == http.StatusBadRequest || status == http.StatusRequestEntityTooLarge || status == http.StatusUnprocessableEntity
}

// Dialer opens connections. nil uses the operating system's network.
type Dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// Endpoint is a server. It is safe for concurrent use.
type Endpoint struct {
	URL  *url.URL
	Key  string
	HTTP *http.Client
}

// New returns the endpoint at rawURL, which must have one of the given schemes. It does not connect.
func New(rawURL, key string, dial Dialer, proxy string, schemes ...string) (*Endpoint, error) {
	u, err := url.Parse(rawURL)
	if err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme) {
		return nil, fmt.Errorf("the URL must start with %s:// and name a host", strings.Join(schemes, ":// or "))
	}
	o := httpclient.Options{Dial: dial, Proxy: httpclient.Through(proxy), IdleTimeout: idleTimeout}
	if u.Scheme == "ws" {
		o = o.Tunnelled()
	}
	return &Endpoint{URL: u, Key: key, HTTP: httpclient.New(o)}, nil
}

// Close closes the idle connections.
func (e *Endpoint) Close() { e.HTTP.CloseIdleConnections() }

// Post sends body and decodes the JSON response. It appends path to the URL, unless the URL already ends with it.
func (e *Endpoint) Post(ctx context.Context, path, contentType string, body []byte, response any) error {
	resp, err := e.send(ctx, path, contentType, body, true)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	data, err := readResponse(resp.Body)
	if err != nil {
		return err
	}
	if json.Unmarshal(data, response) != nil {
		return ErrFormat
	}
	return nil
}

// send returns a response with the status 200, whose body the caller must close.
func (e *Endpoint) send(ctx context.Context, path, contentType string, body []byte, reuse bool) (*http.Response, error) {
	u := e.URL
	if !strings.HasSuffix(u.Path, path) {
		u = u.JoinPath(path)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, u.String(), bytes.NewReader(body))
	if err != nil {
		return nil, redact.Error(err)
	}
	req.Close = !reuse
	req.Header.Set("Content-Type", contentType)
	if e.Key != "" {
		req.Header.Set("Authorization", "Bearer "+e.Key)
	}
	resp, err := e.HTTP.Do(req)
	if err != nil {
		return nil, redact.ConnectionError(err)
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		return nil, ResponseError(resp)
	}
	return resp, nil
}

func readResponse(body io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(body, maxResponseSize+1))
	switch {
	case err != nil:
		return nil, redact.ConnectionError(err)
	case len(data) > maxResponseSize:
		return nil, fmt.Errorf("the response is larger than %d bytes", maxResponseSize)
	}
	return data, nil
}
