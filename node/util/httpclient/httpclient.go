// Package httpclient builds the clients for a node's outbound HTTP requests. By default, a client follows no redirect, uses
// no proxy and limits the size of response headers, because servers are often chosen by an API caller.
package httpclient

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/net/http/httpproxy"
)

const (
	// defaultHeaderLimit is in bytes. Proxies allow less.
	defaultHeaderLimit = 64 << 10
	// LenientHeaderLimit is the default of net/http, in bytes.
	LenientHeaderLimit = 10 << 20
)

// Redirects says which redirects a client follows. It returns the others as responses.
type Redirects uint8

const (
	NoRedirects Redirects = iota
	// SameOrigin follows one redirect that keeps the scheme and the host, so that credentials stay with the server.
	SameOrigin
	// AnyOrigin follows redirects as net/http does. Options.Dial checks each new connection.
	AnyOrigin
)

// Options configures a client. A zero timeout means none.
type Options struct {
	// Dial opens the connections, on goroutines of the client; see destination.InUnit. nil uses the operating system's network.
	Dial      func(ctx context.Context, network, addr string) (net.Conn, error)
	Proxy     Proxy
	Redirects Redirects
	// Timeout limits a whole request, including its response body. ResponseTimeout limits only the TLS handshake and the
	// wait for the headers.
	Timeout, ResponseTimeout time.Duration
	// HeaderLimit replaces defaultHeaderLimit.
	HeaderLimit int64

	// NoKeepAlive ensures that no goroutine outlives a request. Otherwise the owner must call CloseIdleConnections.
	NoKeepAlive bool
	IdleTimeout time.Duration
	// IdleLimit and IdleLimitPerHost are MaxIdleConns and MaxIdleConnsPerHost of http.Transport.
	IdleLimit, IdleLimitPerHost int
}

// New returns a client with an *http.Transport of its own.
func New(o Options) *http.Client {
	c := &http.Client{Timeout: o.Timeout, Transport: &http.Transport{
		DialContext: o.Dial, Proxy: o.Proxy, MaxResponseHeaderBytes: cmp.Or(o.HeaderLimit, defaultHeaderLimit),
		// A handshake continues after its request has timed out, so it needs a timeout of its own.
		TLSHandshakeTimeout: cmp.Or(o.ResponseTimeout, o.Timeout), ResponseHeaderTimeout: o.ResponseTimeout,
		DisableKeepAlives: o.NoKeepAlive, IdleConnTimeout: o.IdleTimeout, MaxIdleConns: o.IdleLimit, MaxIdleConnsPerHost: o.IdleLimitPerHost,
	}}
	if o.Redirects != AnyOrigin {
		c.CheckRedirect = o.Redirects.check
	}
	return c
}

func (r Redirects) check(next *http.Request, via []*http.Request) error {
	if r == SameOrigin && len(via) == 1 && next.URL.Host == via[0].URL.Host && next.URL.Scheme == via[0].URL.Scheme {
		return nil
	}
	return http.ErrUseLastResponse
}

// Proxy returns the proxy for a request, or nil.
type Proxy = func(*http.Request) (*url.URL, error)

// Through returns the Proxy for the setting outbound_proxy, which may be empty.
func Through(proxy string) Proxy {
	choose := (&httpproxy.Config{HTTPProxy: proxy, HTTPSProxy: proxy, NoProxy: httpproxy.FromEnvironment().NoProxy}).ProxyFunc()
	return func(r *http.Request) (*url.URL, error) { return choose(r.URL) }
}
